#!/bin/bash
# tests/vm/kvm_probe.sh HAS_KVM: in the guest, Orlop's probe accepts a working KVM. QEMU emulates AMD-V, so this runs the
# real KVM code of Debian's kernel even if the host has no KVM.
set -eu
case $(grep -Eowm1 'svm|vmx' /proc/cpuinfo) in
svm) modprobe kvm_amd ;;
vmx) modprobe kvm_intel ;;
*) echo "SKIP: the host does not offer nested virtualization" && exit 77 ;;
esac
trap 'modprobe -r kvm_amd kvm_intel' EXIT
uname -r
"$1"
