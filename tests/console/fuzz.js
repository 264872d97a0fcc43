// Runs in the console's page. Resolves with the number of rows or lists that a preview has, or with its error.
async ({ name, base64 }) => {
  const { visible } = await import('./lib/format.js');
  const { memorySource } = await import('./lib/source.js');
  const { textOf } = await import('./tables/values.js');
  const { fill } = await import('./tables/templates.js');
  const source = memorySource(name, name, Uint8Array.from(atob(base64), c => c.charCodeAt(0)));
  let page;
  try {
    if (name.endsWith('.frozen')) return (await (await import('./previews/frozen.js')).load(source)).lists.length;
    page = await (await import(name.endsWith('.parquet') ? './tables/parquet.js' : './tables/text.js')).open(source, 50, 100)(0);
  } catch (error) {
    return `${error.name}: ${error.message}`;
  }
  // Rendering does this, and has no handler for errors.
  const fields = page.columns.map(column => `{${visible(column)}[0].a:03}`).join('/');
  for (const row of page.rows) fill(fields + row.map(textOf).join(), page.columns, row);
  return page.rows.length;
};
