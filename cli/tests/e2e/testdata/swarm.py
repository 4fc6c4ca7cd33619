"""swarm.py TORRENT PATH PORT [ADDRESS…] downloads PATH from the addresses, and seeds it. Without any, it creates TORRENT from PATH."""
import os
import signal
import sys
import time

import libtorrent as lt

torrent, path, port, *addresses = sys.argv[1:]
if not addresses:
    files = lt.file_storage()
    lt.add_files(files, path)
    created = lt.create_torrent(files, 256 << 10, lt.create_torrent.v1_only)
    lt.set_piece_hashes(created, os.path.dirname(path))
    with open(torrent, "wb") as out:
        out.write(lt.bencode(created.generate()))

off = {"enable_" + name: False for name in "dht lsd upnp natpmp outgoing_utp".split()}
session = lt.session({"listen_interfaces": "0.0.0.0:" + port, "dht_bootstrap_nodes": "", "min_reconnect_time": 1, **off})
handle = session.add_torrent({"ti": lt.torrent_info(torrent), "save_path": os.path.dirname(path)})
while not handle.status().is_seeding:
    if handle.status().num_peers < len(addresses):
        for address in addresses:
            handle.connect_peer((address, int(port)))
    time.sleep(0.25)
print('{"event": "done"}', flush=True)
signal.pause()
