# Prometheus, its configuration in /etc/prometheus, its data in /prometheus.
packages_prometheus="prometheus"
layer_prometheus() {
    mkdir -p "$1/prometheus" "$1/etc/prometheus"
    chmod 1777 "$1/prometheus"
    rm -rf "$1/usr/bin/promtool" "$1/var/lib/prometheus" "$1/etc/cron.d" "$1/usr/share/apport"
}
layers_prometheus="common prometheus"
config_prometheus="\"Env\":[\"$path\"],\"Entrypoint\":[\"prometheus\"],\"Cmd\":[\"--config.file=/etc/prometheus/prometheus.yml\",\"--storage.tsdb.path=/prometheus\"],\"WorkingDir\":\"/prometheus\",\"User\":\"65534:65534\",\"ExposedPorts\":{\"9090/tcp\":{}},\"Volumes\":{\"/prometheus\":{}}"
