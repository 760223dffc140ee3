#!/bin/bash
# Today's programs start the cluster that each release since 0.5.0 has stored, and finish what it was doing.
# stored/make_cluster describes the fixtures. ORLOP_FIXTURE selects one file.
if [ -z "${ORLOP_FIXTURE-}" ]; then
    for fixture in "$(realpath "$(dirname "$0")")"/stored/clusters/*.tar.xz; do ORLOP_FIXTURE=$fixture "$0" "$@" || exit; done
    exit 0
fi
# shellcheck source=tests/integration/upgrade/stored/cluster.sh
. "$(dirname "$0")/stored/cluster.sh"
version=$(basename "$ORLOP_FIXTURE" .tar.xz)
echo "== $version"
expect_code 0 tar -C "$test_dir" --xattrs --xattrs-include='*' -xJf "$ORLOP_FIXTURE"
start_git_server
expect_code 0 git pull "$project/pushed.bundle" main
expect_code 0 git push origin main
cd "$project" || exit 1
! since 0.6.0 || expect_code 0 mv "$test_dir/2/state/volumes/shop_data" "$test_dir"
# m3 stays off at first, so that only the stored standby copy has db's data.
for m in 1 2; do machine_on $m; done
each machine_boot || fail "the nodes do not start"
eventually '^m3 .* down ' o node ls

environment() { tiny "$1" web cat /proc/1/environ | tr '\0' '\n'; }
# expect_release APP NUMBER
expect_release() {
    eventually "^RELEASE=$2\$" environment "$1"
    eventually "^token $2\$" tiny "$1" web cat /run/secrets/token
}
services() { o -p "$1" ps --status running --format '{{.Service}}' | sort | xargs; }
# The added replica shows what the scheduler takes for the accepted release.
expect_first_release() {
    expect_release "$1" 1
    expect_code 0 o -p "$1" scale -d web=2
    eventually '^token 1$' o -p "$1" exec -T --index 2 web /tiny cat /run/secrets/token
    eventually 'old web web$' services "$1"
}

case_standby_takes_over() {
    expect_output 0 "from m3 to m2" o -p copied failover --force --yes db
    eventually '^copied$' tiny copied db cat /data/word
}
case_third_node_returns() {
    machine_boot 3
    wait_until 120 cluster_is 3 3 || fail "m3 does not return: $(o node ls)"
    eventually failover o -p copied snapshot ls -q
}
case_rejected_release() { expect_first_release rejected; }
case_failed_migration() { expect_first_release failed; }
case_pending_candidate() {
    expect_release pending 1
    eventually '^migrate old web$' services pending
    tiny pending migrate put /proceed yes # the migration's exit may kill this command
    expect_release pending 2
    eventually '^web$' services pending
}
# A source that 0.5.0 has added keeps its literal encrypted values until its owner opts in.
convert_literal_values() {
    local literal='^PASSWORD="a b" #c$'
    local add=(source add pushed "ssh://git@$gitea_address:2222/team/pushed.git" --ssh-key "$project/deploy_key" --replace)
    eventually "$literal" environment pushed
    expect_output 0 "taken literally.*: PASSWORD$" o source logs pushed
    eventually "encrypted values differ" o source ls
    expect_code 0 o -p pushed env set OTHER=1
    expect_code 0 o "${add[@]}"
    eventually "$literal" environment pushed
    expect_output 0 "written as" o "${add[@]}" --sops-values compose
    eventually '^PASSWORD=a b$' environment pushed
}
case_source() {
    eventually '^RELEASE=first$' environment pushed
    cd "$test_dir/pushed" && sed -i s/first/second/ compose.yaml && push second
    expect_code 0 o source sync pushed
    eventually '^RELEASE=second$' environment pushed
    if since 0.6.0; then eventually '^PASSWORD=a b$' environment pushed; else convert_literal_values; fi
    eventually '^private$' tiny pushed web cat /run/secrets/key
}
case_paused_sandbox() {
    expect_output 0 paused o sandbox ls
    expect_code 0 o sandbox resume "$(<sandbox)"
    expect_output 0 '^paused$' o sandbox exec -T "$(<sandbox)" /tiny cat /word
}
if since 0.6.0; then
    case_template_from_recipe() {
        local id
        id=$(o sandbox create built) || fail "no sandbox from the template"
        sandbox_environment() { o sandbox exec -T "$id" /tiny cat /proc/self/environ | tr '\0' '\n'; }
        expect_output 0 '^STEP=recorded$' sandbox_environment
        expect_code 0 o sandbox rm "$id"
    }
    # The volume was taken away before the first boot, so only its stored identity can show that it is missing.
    case_volume_identity() {
        eventually 'volume shop_data is missing' o -p shop why web
        mv "$test_dir/shop_data" "$test_dir/2/state/volumes"
        eventually '^original$' tiny shop web cat /data/word
    }
    case_variables() {
        expect_code 0 o -f "$project/shop.yaml" up --force-recreate
        expect_output 0 '^GREETING=stored$' environment shop
        expect_output 0 '^FILE=stored$' environment shop
    }
    # Once the stored preview has expired, it must be removed, and the stored settings must create it again.
    case_preview() {
        local word=changed
        if ((EPOCHSECONDS + 3600 > $(<"$project/preview-created") + preview_days * 86400)); then
            has_no_preview() { ! o app ls -q | grep -x shop-cart; }
            o -p shop preview rm cart # it may be gone already
            wait_until 120 has_no_preview || fail "the expired preview remains"
            expect_code 0 o -f "$project/shop.yaml" preview up cart
            word=original
        fi
        eventually '^GREETING=preview$' environment shop-cart
        expect_output 0 "^$word\$" tiny shop-cart web cat /data/word
        expect_output 0 'cart' o -p shop preview ls
    }
    case_sign_in() {
        expect_output 0 '^groups +acme +developer +shop' o sso ls
        expect_output 1 "Client ID: +orlop" o sso show
    }
else
    case_template() {
        local id
        id=$(o sandbox create base) || fail "no sandbox from the template"
        expect_output 0 '^root:' o sandbox exec -T "$id" /tiny cat /etc/passwd
        expect_code 0 o sandbox rm "$id"
    }
fi
case_backup() {
    expect_code 0 o backup setup --force "$project/repository" --passphrase-file "$test_dir/passphrase" --schedule "$never"
    expect_code 0 o restore copied --from 1 --yes
    eventually '^saved$' tiny copied db cat /data/word
}
run_cases "$@"
