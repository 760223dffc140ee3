# Only `compress` and the SELinux level get a warning, one each.
version: "3.8"
services:
  a:
    image: busybox
    volumes: ["/f:/a:z", "/f:/b:ro,Z", "data:/c:z", "/f:/d:delegated"]
    security_opt: ["label=type:spc_t"]
    logging: {options: {compress: "true"}}
  b:
    image: busybox
    security_opt: ["label=level:s0:c1", "no-new-privileges=0"]
    logging: {options: {compress: "true"}}
volumes: {data: }
networks: {default: {attachable: true}}
