#!/bin/bash
# An unchanged build reuses the earlier image without Buildah. A change of any input runs Buildah again.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
command -v buildah >/dev/null || { echo "SKIP: buildah is not installed"; exit 77; }
node_start
import busybox
cd "$test_dir" && mkdir bin || exit 1

# With STUB set, this Buildah fails at once, which makes a miss cheap to observe and leaves the cache as it was.
cat >bin/buildah <<SCRIPT
#!/bin/sh
[ "\$1" != --version ] || exec echo "$(buildah --version) \$REVISION"
[ -z "\$STUB" ] || { echo "Buildah ran"; exit 1; }
exec $(command -v buildah) "\$@"
SCRIPT
chmod +x bin/buildah
LD_LIBRARY_PATH=$(dirname "$(command -v buildah)") # makes the real Buildah visible in the sandbox
export LD_LIBRARY_PATH
PATH=$test_dir/bin:$PATH

# project LINE...: enters a new directory with that Dockerfile.
project() {
    cd "$(mktemp -d -p "$test_dir")" && mkdir -p app/src/sub more || exit 1
    echo a | tee app/{src/a,src/b,src/sub/c,one.txt,mounted,unused} >more/file
    printf '%s\n' "$@" >app/Dockerfile
}
try() { orlop build -t built --network none --build-context more=more "$@" app; }
build() { expect_code 0 try "$@"; }
hit() { STUB=1 expect_output 0 "Using cache for all steps" try "$@"; }
miss() { STUB=1 expect_output 1 "Buildah ran" try "$@"; }
image_id() { orlop image inspect -f '{{.Id}}' "${1:-built}"; }
layers() { orlop image inspect -f '{{.RootFS.Layers}}' built; }
content() {
    echo 'services: {a: {image: built, network_mode: none}}' >compose.yaml
    orlop -p read run --rm -T a cat "$1" </dev/null
}
# after CHANGE hit|miss: in a copy of the project.
after() {
    echo "after: $1"
    rm -rf ../copy && cp -a . ../copy && pushd ../copy >/dev/null || exit 1
    (cd app && eval "$1") || fail "cannot run $1"
    "$2"
    popd >/dev/null || exit 1
}

case_files() {
    project 'FROM scratch' 'COPY src *.txt /' 'COPY --from=more file /'
    ln -s a app/src/link && echo '**/*.log' >app/.dockerignore
    build
    after 'touch -d 2020-01-01 src/a; echo b | tee unused src/a.log >../more/unused' hit
    after 'echo b >src/sub/c && touch -r src/a src/sub/c' miss
    for change in 'chmod u+s src/a' 'chmod 711 src/sub' 'chown 1 src/a' 'chgrp 1 src/a' 'mv src/b src/c' 'rm src/a' \
        'mkdir src/empty' 'ln -sf b src/link' 'ln -f src/a src/b' 'touch two.txt' 'echo src/a >>.dockerignore' \
        'echo b >../more/file' 'echo file >../more/.dockerignore' \
        "python3 -c 'import os; os.setxattr(\"src/a\", \"user.a\", b\"b\")'"; do
        after "$change" miss
    done
}

case_indirect_sources() {
    project 'FROM more' 'COPY --exclude=b src /' 'ADD files.tar /'
    tar cf app/files.tar -C app unused
    build
    after 'echo b >src/b' hit
    for change in 'echo b >src/a' 'tar cf files.tar mounted' 'touch ../more/new'; do after "$change" miss; done
    project 'FROM scratch' 'COPY link/c /'
    ln -s src/sub app/link
    build
    after true hit
    after 'echo b >src/sub/c' miss
}

case_mount_through_symlink() {
    project 'FROM busybox' 'RUN --mount=source=link,target=/m cp /m /copied'
    ln -s mounted app/link
    build
    hit
    echo b >app/mounted
    build
    expect "the mounted file" b "$(content /copied)"
}

case_instructions_and_options() {
    project 'FROM busybox AS first' 'FROM first' 'ARG V P=p' 'RUN true' 'COPY <<E /file' '$P' 'E' 'CMD a'
    build
    hit --build-arg UNUSED=1
    for edit in s/true/:/ s/^.P/text/ 's/CMD a/CMD b/'; do after "sed -i '$edit' Dockerfile" miss; done
    for option in --build-arg=V=1 --target=first --label=a=b --network=host --add-host=a:127.0.0.1 \
        --secret=id=s,src=app/unused; do
        miss "$option"
    done
    REVISION=2 miss
    hit
    touch "$test_dir/bin/buildah"
    miss
}

case_heredoc_argument() {
    project 'FROM scratch' 'ARG V' 'COPY <<E /file' '$V' 'E'
    build --build-arg V=1
    hit --build-arg V=1
    miss --build-arg V=2
}

case_images() {
    project 'FROM base' 'COPY --from=other /file /copied'
    expect_code 0 orlop image import more first
    echo b >more/file
    expect_code 0 orlop image import more second
    for name in base other; do expect_code 0 orlop image tag first $name; done
    build
    for name in base other; do
        expect_code 0 orlop image tag second $name
        miss
        expect_code 0 orlop image tag first $name
        hit
    done
}

case_names_and_removal() {
    local id
    project 'FROM scratch' 'COPY one.txt /removed'
    build
    id=$(image_id)
    expect_code 0 orlop image tag busybox built
    hit -t alias
    expect "both names" "$id $id" "$(image_id) $(image_id alias)"
    expect_code 0 orlop image rm built alias
    miss
    build
    hit
    expect_code 0 orlop image prune --builds --force
    miss
}

case_no_cache() {
    local old new
    project 'FROM busybox' 'RUN cat /proc/sys/kernel/random/uuid >/random'
    build --label a=b
    old=$(layers)
    build --no-cache
    new=$(layers)
    [ "$old" != "$new" ] || fail "--no-cache did not repeat the step"
    hit
    expect "the next build" "$new" "$(layers)"
    build --label a=b
    expect "another build with that step" "$new" "$(layers)"
    miss --no-cache
}

# serve: a request for /TEXT writes TEXT to app/one.txt. Sets $url.
serve() {
    local from
    exec {from}< <(exec python3 -c '
import http.server, pathlib
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        pathlib.Path("app/one.txt").write_text(self.path[1:] + "\n")
        self.send_response(200)
        self.send_header("Content-Length", "0")
        self.end_headers()
server = http.server.HTTPServer(("127.0.0.1", 0), Handler)
print(f"http://127.0.0.1:{server.server_port}", flush=True)
server.serve_forever()')
    echo $! >>"$test_dir/servers"
    read -r -u "$from" url || fail "the HTTP server did not start"
}
test_cleanup() { [ ! -e "$test_dir/servers" ] || xargs kill <"$test_dir/servers"; }

case_inputs_without_a_key() {
    project 'FROM scratch' 'COPY unused /'
    build --secret id=s,src=app/mounted
    miss --secret id=s,src=app/mounted
    serve
    printf 'FROM scratch\nADD %s/a /\n' "$url" >app/Dockerfile
    no_proxy='*' build --network host
    miss --network host
}

case_source_changes_and_returns_during_the_build() {
    project 'FROM busybox' 'ARG URL' 'RUN wget -Y off -O - $URL/b' 'COPY one.txt /' 'RUN wget -Y off -O - $URL/a'
    serve
    build --network host --build-arg "URL=$url"
    expect "the image and the context" "b a" "$(content /one.txt) $(<app/one.txt)"
    miss --network host --build-arg "URL=$url"
}

case_mount_changes_during_the_build() {
    project 'FROM busybox' 'ARG URL' 'RUN wget -Y off -O - $URL/b' 'RUN --mount=source=one.txt,target=/m cp /m /copied'
    serve
    build --network host --build-arg "URL=$url"
    echo a >app/one.txt
    build --network host --build-arg "URL=$url"
    expect "the mounted file" a "$(content /copied)"
    hit --network host --build-arg "URL=$url"
}

case_killed_build_with_a_mount() {
    local pid
    project 'FROM busybox' 'RUN --mount=source=src,target=/m true'
    build
    hit
    { cat app/Dockerfile && echo 'RUN echo step $((1 + 1)) runs; sleep 600'; } >app/Slow
    "$ORLOP_BUILD/cli/orlop" build -t slow --network none -f "$PWD/app/Slow" app >log 2>&1 &
    pid=$!
    grep -q "step 2 runs" <(tail -n +1 -F --pid $pid log) || fail "the build ended: $(<log)"
    hit
    kill -KILL $pid
    wait $pid
    miss
}

case_ignore_files() {
    project 'FROM scratch' 'COPY src /' 'COPY --from=more . /'
    mkdir app/src/empty
    build
    after 'printf "src/empty\n!src/empty/kept\n" >.dockerignore' miss
    after 'echo file >../.dockerignore' hit # the current directory is not a context
}

case_context_replaces_numbered_stage() {
    project 'FROM busybox AS more' 'FROM busybox' 'COPY --from=0 file /'
    build
    echo b >more/file
    build
    expect "the copied file" b "$(content /file)"
}

case_oldest_entries_are_removed() {
    local results=$ORLOP_STATE_DIR/build/made/results
    project 'FROM scratch' 'COPY one.txt /bounded'
    mkdir -p "$results" && touch -d 2020-01-01 "$results"/{1..1010}
    build
    hit
    expect "entries" 1000 "$(find "$results" -type f | wc -l)"
}
run_cases "$@"
