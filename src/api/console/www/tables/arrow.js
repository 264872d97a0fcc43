// What Parquet's own schema lacks. Arrow and Hugging Face record it in the footer's key-value metadata.
const DURATION = 18; // in the union Type of Arrow's Schema.fbs

// The fields of a FlatBuffers table, by their numbers. A field that has its default is undefined.
function tableAt(view, at) {
  const follow = from => from + view.getUint32(from, true);
  const start = follow(at);
  const slots = start - view.getInt32(start, true);
  const field = read => number => {
    const offset = 4 + 2 * number < view.getUint16(slots, true) && view.getUint16(slots + 4 + 2 * number, true);
    return offset ? read(start + offset) : undefined;
  };
  return {
    byte: field(from => view.getUint8(from)),
    table: field(from => tableAt(view, from)),
    vector: field(from => i => tableAt(view, follow(from) + 4 + 4 * i)),
  };
}

// The file can be shown without this metadata, so a value that is missing or damaged gives undefined.
function optional(read) {
  try {
    return read();
  } catch {
    return undefined;
  }
}

// Returns a function from a column's name and number to { labels, digits }. `labels` are the names of a ClassLabel, and
// `digits` are the decimal places of a duration in seconds.
export function annotations(pairs) {
  const stored = key => pairs.find(pair => pair.key === key).value;
  const features = optional(() => JSON.parse(stored('huggingface')).info.features);
  const fieldOf = optional(() => {
    const view = new DataView(Uint8Array.from(atob(stored('ARROW:schema')), c => c.charCodeAt(0)).buffer);
    return tableAt(view, view.getInt32(0) === -1 ? 8 : 4).table(2).vector(1); // Message.header, Schema.fields
  });
  return (name, i) => {
    const feature = features?.[name];
    const { _type, names } = feature?.feature ?? feature?.[0] ?? feature ?? {};
    return {
      labels: _type === 'ClassLabel' && Array.isArray(names) ? names : undefined,
      digits: optional(() => (fieldOf(i).byte(2) === DURATION ? [0, 3, 6, 9][fieldOf(i).table(3).byte(0) ?? 1] : undefined)),
    };
  };
}
