// The DHT of the local network, which finds the providers of contents and names.
import { kadDHT, passthroughMapper } from '@libp2p/kad-dht'
import { ping } from '@libp2p/ping'
import { CID } from 'multiformats/cid'
import * as digest from 'multiformats/hashes/digest'

const raw = 0x55

/** Returns the libp2p services for the DHT. A connection to one of its peers is enough to join it. A server also stores records. */
export const dhtServices = ({ server }) => ({
  ping: ping(),
  dht: kadDHT({
    protocol: '/p2pshare/lan/kad/1.0.0',
    clientMode: !server,
    peerInfoMapper: passthroughMapper, // keep private addresses, because this DHT is for the local network
    initialQuerySelfInterval: 100
  })
})

// Keys are multihashes in hexadecimal.
const cid = key => CID.createV1(raw, digest.decode(Buffer.from(key, 'hex')))

/** Announces that this node provides a key. */
export async function provide (node, key) {
  await node.contentRouting.provide(cid(key))
}

/** Yields the providers of a key as {id, addrs}. */
export async function * providers (node, key) {
  for await (const { id, multiaddrs } of node.contentRouting.findProviders(cid(key), { signal: AbortSignal.timeout(10_000) })) {
    yield { id: id.toString(), addrs: multiaddrs.map(String) }
  }
}
