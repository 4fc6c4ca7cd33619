"""Runs libtorrent nodes at the addresses in the arguments, and reports on stderr when they know each other."""
import random
import resource
import signal
import sys
import time

import libtorrent as lt

resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
addresses = sys.argv[1:]
# By default, libtorrent would contact a public entry node and the router.
quiet = {"dht_bootstrap_nodes": "", "enable_upnp": False, "enable_natpmp": False, "enable_lsd": False, "alert_mask": 0}
# These few nodes do the work that millions would share. The limit for the packets of one address stays.
busy = {"dht_upload_rate_limit": 1_000_000}
nodes = [lt.session({"listen_interfaces": address + ":6881", **quiet, **busy}) for address in addresses]


def count_known(node):
    node.post_dht_stats()
    node.wait_for_alert(1000)
    tables = [alert.routing_table for alert in node.pop_alerts() if isinstance(alert, lt.dht_stats_alert)]
    return max((sum(bucket["num_nodes"] for bucket in table) for table in tables), default=0)


while min(map(count_known, nodes)) < len(nodes) * 2 // 3:
    for own, node in zip(addresses, nodes):
        for other in set(random.sample(addresses, 12)) - {own}:
            node.add_dht_node((other, 6881))
    time.sleep(1)
print("ready", file=sys.stderr, flush=True)
signal.pause()
