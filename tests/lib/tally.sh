# Sourced after cluster.sh: a service that acknowledges what it has made durable, and a client outside that remembers it.
#
#   tally_service                  lines for `services:`, whose file has the volume `data` and tally_config; needs busybox
#   tally_start; tally_stop        the client, by port 8080 of machine 1; $test_dir/acknowledged gets "NUMBER MICROSECONDS"
#   tally_check WHAT               the service has all of those, in its named and in its anonymous volume
# shellcheck shell=bash
tally_service() {
    cat <<'YAML'
  tally:
    image: busybox
    init: true
    command: [nc, -ll, -p, "80", -e, sh, /tally.sh]
    configs: [tally.sh]
    ports: ["8080:80"]
    volumes: ["data:/data", /anonymous]
YAML
}
tally_config() {
    cat <<'YAML'
configs:
  tally.sh: {content: "read -r n && echo $$n >>/data/n && echo $$n >>/anonymous/n && sync /data/n /anonymous/n /data /anonymous && echo $$n"}
YAML
}

tally_client() {
    python3 - "$(address 1)" "$test_dir" "${1-0.05}" <<'PY'
import os, socket, sys, time
host, folder, pause = sys.argv[1:]
with open(folder + "/acknowledged", "a", buffering=1) as log:
    while os.path.exists(folder + "/counting"):
        word = b"%d\n" % time.time_ns()
        try:
            with socket.create_connection((host, 8080), 0.1) as s:
                s.settimeout(2)
                s.sendall(word)
                if s.makefile("rb").readline() == word: print(int(word), time.time_ns() // 1000, file=log)
        except OSError: pass
        time.sleep(float(pause))
PY
}
tally_count() { wc -l <"$test_dir/acknowledged"; }
tally_is_past() { [ "$(tally_count)" -gt "$1" ]; }
tally_goes_on() { wait_until 60 tally_is_past $(($(tally_count) + 2)); }
tally_start() { # [SECONDS between two requests]
    touch "$test_dir/counting" "$test_dir/acknowledged"
    tally_client "$@" &
    tally_pid=$!
    tally_goes_on || fail "nothing is acknowledged"
}
tally_stop() { rm "$test_dir/counting" && wait "$tally_pid"; }
# A power cut may leave zeros in the place of a line that was not acknowledged.
tally_check() {
    local file
    cut -d' ' -f1 "$test_dir/acknowledged" | sort >"$test_dir/due"
    for file in /data/n /anonymous/n; do
        orlop exec -T tally cat $file >"$test_dir/kept" || fail "$1: $file cannot be read"
        expect_empty "$1: acknowledged, and not in $file" eval "tr -d '\0' <\"\$test_dir/kept\" | sort | comm -23 \"\$test_dir/due\" - | head -n 3"
    done
}
