"""utp.py FILE SAVE_DIR OWN_ADDRESS [SEED_ADDRESS] seeds or downloads a file over µTP only."""
import os
import sys
import time

import libtorrent as lt

path, save_dir, own, *seed = sys.argv[1:]
files = lt.file_storage()
lt.add_files(files, path)
torrent = lt.create_torrent(files, flags=lt.create_torrent.v1_only)
lt.set_piece_hashes(torrent, os.path.dirname(path))
off = {"enable_" + name: False for name in "dht lsd upnp natpmp incoming_tcp outgoing_tcp".split()}
session = lt.session({"listen_interfaces": own + ":4001", "dht_bootstrap_nodes": "", "min_reconnect_time": 1, **off})
flags = 0 if seed else lt.torrent_flags.seed_mode
handle = session.add_torrent({"ti": lt.torrent_info(torrent.generate()), "save_path": save_dir, "flags": flags})
while True:
    time.sleep(1)
    for address in seed:
        handle.connect_peer((address, 4001))
