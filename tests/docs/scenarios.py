"""What each page of the manual assumes, and what must hold after its examples have run. See `examples`."""

import dataclasses

# `orlopd` runs in the background, and replaces the node that has the same --listen.
PRELUDE = r"""
orlopd() {
  local - id=default; set +x
  [[ $* =~ --listen\ ([^ ]+) ]] && id=${BASH_REMATCH[1]}
  if [[ -f $id.pid ]]; then kill "$(<$id.pid)"; wait "$(<$id.pid)"; fi
  : >$id.log
  env orlopd "$@" >>$id.log 2>&1 &
  echo $! >$id.pid
  until grep -q '^ready ' $id.log; do kill -0 $! || { cat $id.log; exit 1; }; sleep 0.1; done
}
curl() { command curl --fail-with-body -sS "$@"; }
has() { grep -- "$1" >/dev/null; }
store() { for name; do orlop bucket create --ignore-existing "ais://${name%%/*}"; orlop put hello.txt "ais://$name"; done; }
key() {
  orlop s3 key add "$1" --format env >key.txt
  . ./key.txt
  export AWS_ENDPOINT_URL=http://127.0.0.1:9000
}
target() { orlop --json mountpath ls | jq -rs '.[0].node'; }
other() { orlop --endpoint http://127.0.0.1:8081 "$@"; }
echo hello >hello.txt
"""
PLACEHOLDERS = {"//HOST:": "//127.0.0.1:", "//NODE:": "//127.0.0.1:", "//localhost:": "//127.0.0.1:", "10.0.0.": "127.0.0.",
                " /data\n": " data\n", "--endpoint-url URL": "--endpoint-url http://127.0.0.1:9000", "cp FILE": "cp hello.txt",
                "--node ID ": "--node $(target) "}
NODE = "orlopd data; "
OTHER = "orlopd --listen 127.0.0.1:8081 other; "
ADMIN = """orlop user add root --admin --password-file <(echo correct horse)
export ORLOP_TOKEN=$(orlop login root --password-file <(echo correct horse)); """


@dataclasses.dataclass
class Scenario:
    before: str
    after: str
    replace: dict[str, str] = dataclasses.field(default_factory=dict)
    skip: dict[str, str] = dataclasses.field(default_factory=dict)  # a text in the block, and why it cannot run here
    json: str = "example.json"  # the file for the page's JSON block


SCENARIOS = {
    "use/bucket-settings": Scenario(
        "orlopd --s3-webhook hook=http://127.0.0.1:8080/ data; " + ADMIN +
        "store data/{config.json,a.jpg,logo.png,report.pdf,public/a}; orlop user add ann --admin; key ann; "
        "orlop bucket settings set ais://data versioning on; orlop bucket settings set ais://data object-lock on",
        "orlop hold show ais://data/a.jpg | has ON; curl http://127.0.0.1:9000/data/logo.png | has hello; "
        "curl http://127.0.0.1:9000/data/public/a | has hello; orlop bucket settings show ais://data | has ObjectCreated",
        {"::NAME": "::hook"}, json="lifecycle.json",
        skip={"restore -r --at 2h": "it requires versions that are two hours old; tests/cli/test_restore_folder.py runs it"}),
    "use/s3-api": Scenario(
        NODE + "store train/log; echo more >more.txt; export ORLOP_TOKEN=me:secret AWS_ENDPOINT_URL=http://127.0.0.1:9000",
        "orlop cat ais://bucket/key ais://bucket/hello ais://train/log.1 | has more",
        skip=dict.fromkeys(["ca.pem", "put-bucket-"], "`commands` runs it") | {"s3.meta": "a fragment"}),
    "use/cloud-buckets": Scenario(
        OTHER + "ORLOP_ENDPOINT=http://127.0.0.1:8081 store {images/train,tables,shared,paid,open}/a; "
        "AWS_ENDPOINT_URL=http://127.0.0.1:8081/s3 STORAGE_EMULATOR_HOST=http://127.0.0.1:8081 orlopd data",
        "orlop cat ais://images/train/a ais://@far/tables/a s3://paid/a s3://open/a",
        {"s3://NAME extra.direct_writes": "s3://shared extra.direct_writes", "s3://NAME": "s3://paid", "buckets/NAME": "buckets/open",
         "far.example.org:8080": "127.0.0.1:8081"},
        {"addressing_style=virtual": "it requires a host name for the bucket; tests/clouds/test_addressing.py runs it"}),
    "train/batches-and-shards": Scenario(
        "orlopd --download-from 127.0.0.1/32 data; mkdir in; for i in {0000..0099}; do echo $i >in/train-$i.jpg; done; "
        "store {images,shards,train}/x; orlop put -r in ais://images/; orlop shard create in ais://shards/shard-%03d.tar",
        "orlop shard ls ais://train/shards/shard-000.tar | has train-0099; orlop ls ais://sorted | has sorted-000",
        {"https://example.org/train-{000..146}": "http://127.0.0.1:9000/shards/shard-{000..000}", "..127}": "..000}"},
        {"wds.": "a fragment"}),
    "train/etl": Scenario(
        """jq -n --arg v "$(realpath "${AISTORE_PYTHON%/bin/*}")" --arg b "$("$AISTORE_PYTHON" -c 'import sys; print(sys.base_prefix)')" \\
          '{commands: ["*"], classes: {command: [$v + "/bin/python"], see: ([$v, $b] - ["/usr"])}}' >etl.json
        orlopd --etl etl.json data; store texts/a; orlop bucket create ais://photos; orlop bucket create ais://train
        mkdir in; vips black in/a.png 9 9; orlop put in/a.png ais://photos/; orlop shard create in ais://train/shards/%d.tar""",
        "vipsheader a.jpg | has 224x224; orlop etl remove --dry-run thumb; orlop cat ais://shouted/a | has HELLO; "
        "orlop shard ls ais://train/small/0.tar | has a.jpg; orlop head ais://small/a.jpg | has image/jpeg",
        skip={"convert -": "requires ImageMagick"}),
    "train/hugging-face": Scenario(
        NODE + "store own/x", "orlop cat ais://own/gpt2/config.json; orlop evict --dry-run hf://models/acme/bert@v1/ | has config.json",
        {"orlop mount": ": orlop mount"},
        {"hf download": "tests/hub covers the real clients", "central:": "requires a second cluster", "disable-bend": "ends all downloads"}),
    "deploy/running-a-node": Scenario(
        "", "orlop config show | has 'out_of_space.*97'",
        {"[options] DIR [DIR...]": "--config example.json", '"/data/': '"data'},
        {"orlop.local": "requires the wheels; python/tests/test_local.py covers it", "dist/toolchain": "it downloads a compiler"}),
    "deploy/networking": Scenario(
        NODE + "(umask 077; openssl rand -base64 32 >token.key)",
        "orlop config show | has app.example; curl http://127.0.2.1:8080/v1/health",
        {"10.0.1.1:8080 --cluster-listen 10.0.3.1": "127.0.1.2:8080 --cluster-listen 127.0.3.2", "10.0.": "127.0.",
         "/srv/disk1": "$(mktemp -d -p .)"}),
    "secure/users-and-keys": Scenario(
        NODE + """store data/a; echo correct horse >password
        echo '{"Statement": [{"Effect": "Allow", "Action": "s3:GetObject", "Resource": "*"}]}' >home.json""",
        "orlop s3 key ls | has carol",
        {"root --admin": "root --admin --password-file password", "login root": "login root --password-file password",
         "orlop s3 key rotate": "key alice; orlop s3 key rotate", "ACCESS-KEY": "$AWS_ACCESS_KEY_ID",
         "aws --endpoint-url http://127.0.0.1:9000 sts": "key alice; aws sts", "aws --endpoint-url http://127.0.0.1:9000 iam": "key root; aws iam"}),
    "secure/permissions": Scenario(
        NODE + ADMIN + "store home/a hr/a; orlop role add interns --all rw --bucket hr=ro",
        "orlop cat ais://people/a; orlop can bob PUT ais://home/bob/x | has 'statement 1 of role home (Sid Files)'",
        {"--tls true": "--tls true || [[ $? == 1 ]]"}, json="home.json"),
    "secure/tokens-and-certificates": Scenario(
        "", "orlop --token-file admin.token whoami | has root",
        {"orlop config set auth.signature": "orlopd --listen 127.0.0.1:8080 data; orlop config set auth.signature"},
        {"alice.pem": "requires a CA", "ais auth": "requires AIStore's command"}),
    "secure/encryption": Scenario(
        NODE + ADMIN + "store data/a bucket/a; key root", "aws s3api head-object --bucket data --key a | has AES256; orlop cat ais://bucket/key | has hello"),
    "secure/audit-log": Scenario(
        "orlopd --audit $PWD/audit.log data; store data/o; orlop cp ais://data/o ais://data/p; orlop rm ais://data/o; "
        "orlopd data; exec >found", "has DELETE <found", {"/var/log/orlop/": ""}),
    "protect/backup-and-restore": Scenario(
        NODE + "store train/a models/a people/ada.json; orlop bucket settings set ais://people versioning on",
        "orlop backup list backups | has ais://models; [[ -z $(orlop ls ais://people) ]]",
        {"/backups/orlop": "backups", "18f4d0134a1c77f0": "$(orlop --json versions ls ais://people/ada.json | jq -r .version)"},
        {"cron": "`commands` runs it"}),
    "protect/redundancy": Scenario(
        NODE + "store train/a", "orlop bucket props show ais://scratch | has 'redundancy *1'", skip={"4+2": "requires six nodes"}),
    "operate/disks": Scenario(
        "mkdir third; orlopd data second; store b/a", "orlop cat ais://b/a",
        {"orlop mountpath detach DIR": "until orlop mountpath detach $PWD/third; do sleep 0.2; done", "attach DIR": "attach $PWD/third",
         "orlop bucket props set ais://b mirror": "while orlop mountpath ls | has third; do sleep 0.2; done; orlop bucket props set --wait ais://b mirror",
         "orlop bucket removed": "store old/a; orlop bucket rm --force ais://b ais://old; orlop bucket removed",
         "purge ais://b": "purge --force ais://old"}),
    "operate/managing-a-cluster": Scenario(
        "", "until orlop cluster nodes | grep -c target | has '^1$'; do sleep 0.2; done",
        {"TOKEN /data": "$(orlop cluster token) second",
         "orlop cluster decommission NODE": "orlop cluster rebalance status --wait; orlop cluster decommission "
         """$(orlop --json cluster nodes | jq -rs 'map(select(.url | test("0.2:")))[0].member')"""},
        {"--discover": "requires DNS", "--cancel": "the node has left",
         "placement set": "tests/cluster/weights covers it"}),
    "operate/quotas-and-rate-limits": Scenario(NODE + ADMIN + "store data/a; orlop user add alice --admin", "orlop quota ls | has user:alice"),
    "operate/monitoring": Scenario(
        NODE + "store data/a", "orlop config show | has production; orlop config show | has 'slow_requests.*500ms'",
        {"collector:4318": "127.0.0.1:8080", "BUCKET/OBJECT": "data/a"}),
}
