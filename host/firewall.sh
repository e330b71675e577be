#!/bin/sh
# Keeps other machines from the containers of a Docker engine before 28, which does that itself from then on.
#
# Such an engine forwards a neighbour's packets to 127.0.0.1 to the ports that are published there, and those to a
# container's own address, too (moby/moby#45610). Ports that are published on other addresses stay open.
set -eu
PATH=$PATH:/usr/sbin:/sbin
major=$(dockerd --version | sed -n 's/^Docker version \([0-9]*\)\..*/\1/p')
[ "${major:-0}" -lt 28 ] || exit 0

chain=MESSAGING-NEIGHBOURS
rule() { echo "-A $chain $*"; }
{
  echo '*filter'
  echo ":$chain -"
  rule -m conntrack --ctstate RELATED,ESTABLISHED -j RETURN
  rule -m conntrack --ctorigdst 127.0.0.0/8 -j DROP
  rule -m conntrack --ctstate DNAT -j RETURN
  # Docker names a network's bridge br- and 12 hexadecimal digits. Others, such as br-lan, lead to neighbours.
  sed -n 's/^ *\(br-[^:]*\):.*/\1/p' /proc/net/dev | grep -vxE 'br-[0-9a-f]{12}' | while read -r name; do
    rule -o "$name" -j RETURN
    rule -i "$name" -o docker0 -j DROP
    rule -i "$name" -o br-+ -j DROP
  done
  rule -i docker0 -j RETURN
  rule -i br-+ -j RETURN
  rule -o docker0 -j DROP
  rule -o br-+ -j DROP
  echo COMMIT
} | iptables-restore --wait --noflush

# Docker keeps this chain when it starts, and sends all forwarded packets through it first.
iptables --wait --list-rules DOCKER-USER >/dev/null 2>&1 || iptables --wait --new-chain DOCKER-USER
iptables --wait --check DOCKER-USER -j $chain 2>/dev/null || iptables --wait --insert DOCKER-USER -j $chain
