#!/bin/bash
# Volumes and mounts: content copied in once, kept by down, removed by down -v; binds; what cannot be
# mounted says why; the node's sandboxes kept by dev --stop --keep are taken over.
. "$(dirname "$0")/../../lib/node.sh"
app=$test_dir/v
mkdir "$app" "$app/bound"
cd "$app" || exit 1
node_start
import busybox
mkdir -p content/some/where
echo of an image >content/some/where/f
tar -C content -cf content.tar .
orlop image import content.tar content >/dev/null || fail "import content"
echo one >bound/f
cat >compose.yaml <<'YAML'
name: v
services:
  a:
    image: busybox
    command: ["sleep", "inf"]
    init: true
    volumes: ["etc:/etc", "data:/new/dir", "./bound:/bound", "./made/here:/made", "./bound/f:/one/file:ro"]
    healthcheck: {test: mkdir -p /new/dir/deep/er && echo sub >/new/dir/deep/er/f, start_interval: 100ms, start_period: 30s}
  b:
    image: busybox
    command: ["sleep", "inf"]
    init: true
    volumes: ["data:/data:ro"]
  c:
    image: busybox
    command: ["sleep", "inf"]
    init: true
    volumes:
      - "elsewhere:/etc"
      - "memory:/memory"
      - {type: volume, source: data, target: /sub, volume: {subpath: deep/er}}
      - {type: bind, source: ./tree, target: /deep}
      - {type: bind, source: ./tree, target: /flat, bind: {recursive: disabled}}
      - {type: bind, source: ./tree, target: /half, read_only: true, bind: {recursive: writable}}
      - {type: bind, source: ./tree, target: /slave, bind: {propagation: rslave}}
      - {type: image, source: content, target: /content}
      - {type: volume, source: data, target: /created, volume: {subpath: not/yet}}
      - {type: image, source: content, target: /part, image: {subpath: some/where}}
      - {type: image, source: busybox, target: /box, image: {subpath: bin/busybox}}
    depends_on: {a: {condition: service_healthy}}
volumes:
  etc:
  data:
  elsewhere: {driver_opts: {type: none, o: bind, device: ./elsewhere}}
  memory: {driver_opts: {type: tmpfs, device: tmpfs, o: "size=3m,mode=700"}}
YAML
# A tree with mounts below it, in which a mount made later is seen where it is to be seen.
mkdir -p tree/below tree/later elsewhere
mount -t tmpfs tree tree && mount --make-shared tree && mkdir tree/below tree/later
mount -t tmpfs below tree/below && echo x >tree/below/f
test_cleanup() { umount -R "$app/tree" 2>/dev/null; }
orlop up >/dev/null 2>&1 || fail "up: $(orlop why v)"
in_c() { orlop exec c sh -c "$1" 2>&1; }
expect_match "driver_opts: bind, filled" "root:" "$(cat elsewhere/passwd)"
expect "driver_opts: tmpfs" "3072 700" "$(in_c "echo \$(df -k /memory | awk 'END {print \$2}') \$(stat -c %a /memory)")"
expect subpath sub "$(in_c 'cat /sub/f')"
expect "a subpath that the volume lacked" new "$(in_c 'echo new >/created/f && cat /created/f')"
expect "recursive" x "$(in_c 'cat /deep/below/f')"
expect_empty "recursive: disabled" in_c 'ls /flat/below'
expect_match "recursive: writable, the top" "Read-only" "$(in_c 'echo y >/half/f')"
expect_empty "recursive: writable, below" in_c 'echo x >/half/below/f'
mount -t tmpfs later tree/later && echo y >tree/later/f
expect "propagation: rslave" y "$(in_c 'cat /slave/later/f')"
expect_empty "propagation: rprivate" in_c 'ls /deep/later'
expect "an image" "of an image" "$(in_c 'cat /content/some/where/f')"
expect "a part of it" "of an image" "$(in_c 'cat /part/f')"
expect "a file of it" "same" "$(in_c 'cmp /box /bin/busybox && echo same')"
expect_match "an image is read-only" "Read-only" "$(in_c 'echo x >/part/f')"
expect_code 1 orlop image rm content
expect_match "a mounted image" "used" "$out"
in_a() { orlop exec a sh -c "$1" 2>&1; }
expect_match "content copied in" "root:" "$(in_a 'cat /etc/passwd')"
expect "names still resolve" "v-a-1" "$(in_a 'cat /etc/hostname')"
in_a 'echo kept >/new/dir/f; echo changed >>/etc/passwd; echo two >/bound/f; echo x >/made/f' >/dev/null
expect "shared" kept "$(orlop exec b cat /data/f)"
expect_match "read-only here" "Read-only file system" "$(orlop exec b sh -c 'echo x >/data/f' 2>&1)"
expect bound two "$(cat bound/f)"
expect "bind source made" x "$(cat made/here/f)"
expect "bound file" two "$(in_a 'cat /one/file')"
expect_match "bound file written" "Read-only file system" "$(in_a 'echo x >/one/file')"

orlop down >/dev/null 2>&1 || fail down
orlop up >/dev/null 2>&1 || fail "up again"
expect "kept by down" kept "$(in_a 'cat /new/dir/f')"
expect "not copied again" changed "$(in_a 'tail -n 1 /etc/passwd')"

# Sandboxes that live on without us, and are taken over.
pid() { orlop ps --format json | tr -d '\n' | sed 's/}, *{/}\n{/g' | grep '"v-a-1"' | sed -n 's/.*"pid": *\([0-9]*\).*/\1/p'; }
before=$(pid)
orlop dev --stop --keep >/dev/null || fail "dev --stop --keep"
[ -d "/proc/$before" ] || fail "the container ended"
expect_code 4 orlop ps
orlop dev --detach >/dev/null || fail dev
same() { [ "$(pid)" = "$before" ]; }
wait_until 30 same || fail "it was not taken over: $(orlop ps)"
expect "exec into it" kept "$(in_a 'cat /new/dir/f')"

# An image in use stays; with nobody it goes, with all of its layers.
expect_code 1 orlop image rm busybox
expect_match "in use" "used" "$out"
orlop down -v >/dev/null 2>&1 || fail "down -v"
expect_match "what lies elsewhere is not ours" "root:" "$(cat elsewhere/passwd)"
umount -R tree
expect_empty "volumes" ls "$ORLOP_STATE_DIR/volumes"
expect "the bind's source is not ours" two "$(cat bound/f)"

# A volume of two apps: `down -v` of the one keeps it, and says for whom.
mkdir c1 c2
cat >c1/compose.yaml <<'YAML'
services: {a: {image: busybox, command: [sleep, inf], init: true, volumes: ["data:/d", "own:/o"]}}
volumes: {data: , own: }
YAML
cat >c2/compose.yaml <<'YAML'
services: {b: {image: busybox, command: [sleep, inf], init: true, volumes: ["data:/d"]}}
volumes: {data: {external: true, name: c1_data}}
YAML
one() { (cd "$app/c1" && orlop "$@"); }
two() { (cd "$app/c2" && orlop "$@"); }
volumes_are() { [ "$(ls "$ORLOP_STATE_DIR/volumes" | xargs)" = "$1" ]; }
expect_code 0 one up
expect_code 0 two up
one exec a sh -c 'echo both >/d/f'
expect_code 0 one down -v
expect_match "the other's volume" "volume c1_data is kept: app c2 uses it" "$out"
volumes_are c1_data || fail "volumes: $(ls "$ORLOP_STATE_DIR/volumes")"
expect_code 0 two restart b
expect "kept for the other" both "$(two exec b cat /d/f)"

# Made by hand, before the app: `down -v` and `prune` leave it to who names it.
mkdir c3 hand
cat >c3/compose.yaml <<'YAML'
services: {a: {image: busybox, command: [sleep, inf], init: true, volumes: ["data:/d", "there:/t"]}}
volumes: {data: {external: true, name: hand}, there: {external: true}}
YAML
three() { (cd "$app/c3" && orlop "$@"); }
expect_code 6 three up
expect_match "nobody has made it" 'volume "hand" not found; create it with `orlop volume create hand`' "$out"
expect_code 0 orlop volume create hand
expect "its name" hand "$out"
expect_code 0 orlop volume create --label a=b -o type=none -o o=bind -o "device=$app/hand" there
expect_code 1 orlop volume create -o type=tmpfs -o device=tmpfs memory
expect_match "a tmpfs by hand" "a tmpfs belongs to one container" "$out"
unnamed=$(orlop volume create) || fail "volume create: $unnamed"
expect_code 0 three up
three exec a sh -c 'echo x >/d/f; echo y >/t/f'
expect "files that lie elsewhere" y "$(cat hand/f)"
expect_match inspect '"device"' "$(orlop volume inspect there)"
expect "prune: those without a name" "$unnamed" "$(orlop volume prune -f)"
expect_code 0 three scale a=0
expect_code 0 orlop volume prune -a -f
expect "prune: not what an app names" "" "$out"
expect_code 0 three down -v
expect_match "left by down -v" "^hand$" "$(orlop volume ls -q)"
for v in o3 o1 o5 o2 o4; do orlop volume create $v >/dev/null || fail "volume create $v"; done
expect "by name" "o1 o2 o3 o4 o5" "$(orlop volume ls -q -f 'name=^o[1-5]$' | xargs)"
expect_code 0 orlop volume rm o1 o2 o3 o4 o5
sed -i 's/external: true, name: hand}, there: .*/name: hand}, there: }/' c3/compose.yaml # as if it were the app's own
expect_code 0 orlop volume rm there
expect_code 0 three up
expect_code 0 three down -v
volumes_are "c1_data hand" || fail "volumes: $(ls "$ORLOP_STATE_DIR/volumes")"
expect_match "prune: all" "^hand$" "$(orlop volume prune -a -f)"
expect "elsewhere is not ours" y "$(cat hand/f)"

# What is left of an app that is gone.
expect_code 0 one down -v
expect_match "still the other's volume" "cannot remove volume c1_data: app c2 uses it" "$out"
expect_code 0 two down -v
expect_code 0 one down -v
expect_match "the volume of an app that is gone" "volume c1_data removed" "$out"
volumes_are "" || fail "volumes are left: $(ls "$ORLOP_STATE_DIR/volumes")"

# An app that is wanted again before its volumes are gone begins with new ones.
expect_code 0 one up
one exec a sh -c 'echo old >/d/f'
expect_code 0 one down -v -d
expect_code 0 one up
expect_empty "new volumes" one exec a ls /d
expect_code 0 one down -v

# Layers that somebody deleted come back from their blobs.
printf 'name: w\nservices: {a: {image: busybox, command: [sleep, inf], init: true}}\n' >compose.yaml
rm -r "$ORLOP_STATE_DIR"/images/layers/*
expect_code 0 orlop up --wait
orlop down >/dev/null 2>&1 || fail down

bad() { # SENTENCE VOLUME
    printf 'name: w\nservices: {a: {image: busybox, command: ["true"], volumes: ["%s"]}}\nvolumes: {vol: }\n' "$2" >compose.yaml
    out=$(orlop up 2>&1) && fail "a mount of $2 was accepted"
    expect_match "mount of $2" "$1" "$out"
    orlop down -v >/dev/null 2>&1
}
cat >compose.yaml <<'YAML'
name: w
services:
  a: {image: busybox, volumes: [{type: image, source: nobody, target: /x}]}
  b: {image: busybox, volumes: [{type: image, source: content, target: /x, image: {subpath: none}}]}
YAML
expect_code 3 orlop up --pull never
expect_match "a missing image" "compose.yaml:3:[0-9]+: services.a.volumes.0..source: no such image .nobody." "$out"
sed -i /nobody/d compose.yaml
expect_code 6 orlop up
expect_match "a missing subpath" "image content: subpath none: No such file" "$out"
orlop down >/dev/null 2>&1
orlop image rm content >/dev/null || fail "image rm content"
[[ $(findmnt -no OPTIONS -T "$ORLOP_STATE_DIR") = *prjquota* ]] || { # storage.sh is about those that are
    printf 'name: w\nservices: {a: {image: busybox, storage_opt: {size: 1G}}}\n' >compose.yaml
    expect_code 6 orlop up
    expect_match "storage_opt without quotas" "this node cannot enforce disk quotas: .* mounted with prjquota" "$out"
    orlop down >/dev/null 2>&1
}

# One for each replica, as it is named or as it is declared; sharing one needs consent.
cat >compose.yaml <<'YAML'
name: s
services:
  db: {image: busybox, command: ["sh", "-c", "hostname >>/data/who; sleep inf"], init: true, volumes: ["data-{{.Task.Slot}}:/data"]}
  own: {image: busybox, command: ["sleep", "inf"], init: true, scale: 2, volumes: ["own:/data"]}
  web: {image: busybox, command: ["sleep", "inf"], init: true, volumes: ["files:/data"]}
volumes:
  own: {name: "{{.Service.Name}}.{{.Task.Slot}}"}
  files:
YAML
out=$(orlop up 2>&1) || fail "up: $out"
grep -q "replicas of" <<<"$out" && fail "told of a volume that nobody shares: $out"
expect_code 1 orlop scale db=2 web=2
expect "who would share one is refused" "orlop: second-writer: all replicas of web write to the volume files; for shared files, set \`deploy.replicas\` in the Compose file; a database needs a volume for each replica, such as 'files-{{.Task.Slot}}:/data'" "$(grep "replicas of" <<<"$out")"
expect_code 0 orlop scale db=2 web=2 --allow second-writer:web
expect_code 0 orlop scale web=3
grep -q "replicas of" <<<"$out" && fail "told again"
both() { [ "$(orlop exec -T --index 1 db cat /data/who) $(orlop exec -T --index 2 db cat /data/who)" = "s-db-1 s-db-2" ]; }
wait_until 20 both || fail "whose volume it is: $(orlop exec -T --index 1 db cat /data/who)"
expect "the volumes of a service" "s_data-1 s_data-2 " "$(orlop volumes -q db | tr '\n' ' ')"
orlop scale db=1 >/dev/null 2>&1 || fail "scale db=1"
orlop scale db=2 >/dev/null 2>&1 || fail "scale db=2"
again() { [ "$(orlop exec -T --index 2 db grep -c . /data/who)" = 2 ]; }
wait_until 20 again || fail "a replica that comes back has another volume"
expect_code 1 orlop volume rm s_data-2
orlop down -v >/dev/null 2>&1 || fail "down -v"
none_left() (expect_absent volumes '^(s_|own)' orlop volume ls -q)
none_left || fail "down -v leaves $(orlop volume ls -q)"
bad "volume names support only .*Task.Slot.* and .*Service.Name" "x-{{.Task.ID}}:/data"
bad "/etc/passwd is a file in the container" vol:/etc/passwd
bad "cannot mount on /proc/sys" vol:/proc/sys
bad "is not an absolute path below /" vol:/
orlop image rm busybox >/dev/null || fail "image rm"
expect_empty "image files" find "$ORLOP_STATE_DIR"/images/{layers,blobs/sha256} -mindepth 1 -maxdepth 1
node_stop
