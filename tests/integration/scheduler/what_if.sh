#!/bin/bash
# `orlop sim`: the planner on a cluster that is described, on one of a backup and on the one that runs, which stays as it is.
. "$(dirname "$0")/../../lib/node.sh"
mkdir "$test_dir/my shop" && cd "$test_dir/my shop" || exit 1
cat >compose.yaml <<'YAML'
name: shop
services:
  db: {image: busybox, command: [sleep, inf], init: true, volumes: ["data:/data"]}
  web:
    image: busybox
    command: [sleep, inf]
    init: true
    depends_on: [db]
    deploy:
      replicas: 4
      resources: {reservations: {cpus: "0.25"}}
      placement: {preferences: [spread: node.labels.rack]}
volumes: {data: {}}
YAML
row() { sed -n "$(($1 + 1))p" <<<"$out" | tr -s ' '; } # of the table in $out
json() { python3 -c 'import json, sys; j = json.load(sys.stdin); print(eval(sys.argv[1]))' "$1"; }

# Does it fit? Nothing of Orlop runs.
expect_code 0 orlop sim --nodes 2
expect "it fits" "up 5 0 0 5 0 2 of 2 6% 0%" "$(row 2)"
expect_code 6 orlop sim 'nodes 2 cpus=1' up 'scale shop web=9'
expect "one too many" "scale shop web=9 4 0 0 9 1 2 of 2 100% 0%" "$(row 3)"
expect_match "and why" '^shop/web, 1 replica: .*CPU' "$out"
expect_code 0 orlop sim 'nodes 2 cpus=1' up 'scale shop web=9' 'nodes 1' 'scale shop x0.5' 'down shop'
expect "another node takes it" "nodes 1 1 0 0 10 0 3 of 3 22% 0%" "$(row 4)"
expect "half, rounded up" "scale shop x0.5 0 4 0 6" "$(row 5 | cut -d ' ' -f 1-7)"
expect "all has gone" "down shop 0 6 0 0 0 0 of 3 0% 0%" "$(row 6)"
cat >periodic.yaml <<'YAML'
services:
  web: {image: busybox}
  job: {image: busybox, x-orlop: {schedule: "@daily"}}
  auto: {image: busybox, x-orlop: {scale: {max: 9, cpu: 50%}}}
YAML
expect_code 0 orlop sim --nodes 1 'up periodic.yaml as p' 'scale p x3'
expect_match "a factor is for what can be scaled" "^scale p x3 2 0 0 4 " "$(tr -s ' ' <<<"$out")"

# A rack dies: what has its data there stays away, all else goes on in the others. A node is drained.
racks=('nodes 6 cpus=2 rack=r{3}' "up $PWD/compose.yaml as one")
rack=$(orlop sim --format json "${racks[@]}" |
    json '[n["labels"][0]["value"] for n in j["nodes"] for s in n["services"] if s["service"] == "db"][0]')
expect_code 6 orlop sim "${racks[@]}" "lose rack=$rack"
expect_match "its database" '^one/db, 1 replica: node[1-6] is down: .*volume' "$out"
expect "the others" "4 2" "$(orlop sim --format json "${racks[@]}" "lose node.labels.rack == $rack" |
    json '"%d %d" % (j["steps"][-1]["running"], [n["state"] for n in j["nodes"]].count("down"))')"
expect_code 6 orlop sim 'nodes 2 cpus=1' 'run a replicas=6 cpus=0.25' 'drain node1'
expect "one can move" "drain node1 1 1 0 6 2 2 of 2 75% 0%" "$(row 3)"
expect_code 0 orlop sim 'nodes 9' pack 'run a replicas=16 cpus=1'
expect_match "packed" ' 2 of 9 ' "$(row 3)"

# An update that fits nowhere fails, and what serves stays.
sed 's/"0.25"/"9"/' compose.yaml >large.yaml
expect_code 6 orlop sim --nodes 2 up 'up large.yaml'
expect "nothing is stopped" "up large.yaml 0 0 0 5" "$(row 3 | cut -d ' ' -f 1-6)"
expect_match "the update" '^shop/web, 4 replicas: its update fails' "$out"

# A trace, as Windows saves it; what is wrong is said with its line.
printf '\xef\xbb\xbf# a trace\r\nnodes 1 memory=1g\r\n\r\n  run a memory=768m\r\nrun b memory=512m\r\ndown a\r\n' >trace
expect_code 0 orlop sim --steps trace
expect "b has waited for a" "down a 1 1 0 1 0 1 of 1 0% 50%" "$(row 4)"
echo 'loose node1' >>trace
expect_code 2 orlop sim --steps - <trace
expect "a wrong step" "orlop: -:7: unknown step 'loose'; did you mean 'lose'?" "$out"
for wrong in nodes 'nodes 0' 'nodes 1 cpus=x' 'nodes 1 memory=32' 'nodes 1 rack=r{' 'run a b' 'scale a 2' 'lose a b' 'pack it'; do
    expect_code 2 orlop sim "$wrong"
done
for missing in 'lose node2' 'drain rack=1' 'down a' 'scale a x2'; do expect_code 5 orlop sim --nodes 1 "$missing"; done
expect_code 5 orlop sim 'lose m2'
expect_match "where the cluster's nodes are" "without --from-cluster" "$out"
expect_code 3 orlop sim --nodes 1 'up none.yaml'

orlop sim --format svg 'nodes 3' up 'run a' >picture.svg || fail "the picture"
expect "a box for each node" 3 "$(python3 -c 'import xml.dom.minidom as x; print(len(x.parse("picture.svg").getElementsByTagName("g")))')"

# The cluster that runs, and its backup.
expect_code 4 orlop sim --from-cluster
node_start
import busybox
sed -i 's/"0.25"/"0.01"/' compose.yaml
expect_code 0 orlop up
before=$(orlop ps -q)
expect_code 0 orlop backup state --unencrypted state
for from in --from-cluster --from-backup=state; do
    expect_code 0 orlop sim "$from" up 'nodes 1' 'scale shop web=8'
    expect "as it is" "(as it is) 0 0 0 5 0 1 of 1" "$(row 1 | cut -d ' ' -f 1-11)"
    expect "the same file changes nothing" "up 0 0 0 5" "$(row 2 | cut -d ' ' -f 1-5)"
    expect "twice as many" "scale shop web=8 4 0 0 9 0 2 of 2" "$(row 4 | cut -d ' ' -f 1-11)"
done
expect "the real one" "$before" "$(orlop ps -q)"
head -c 200 state >half
expect_code 1 orlop sim --from-backup half
expect_match "half of a backup" 'damaged' "$out"
expect_code 0 orlop down -v
node_stop
