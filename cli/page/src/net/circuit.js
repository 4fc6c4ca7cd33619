// Connections through a relay, which sees only encrypted bytes. Spec: libp2p/specs, relay/circuit-v2.md.
import { failure, idBytes, none } from './bytes.js'
import { propose } from './multistream.js'
import { startHandshake } from './noise.js'
import { delimited, field, fields } from './protobuf.js'
import { SecureStream } from './secure.js'
import { within } from './wait.js'
import { Session } from './yamux.js'

const CONNECT = 1, STATUS = 2 // types of messages
const OK = 100
const messageMax = 4096
const dialMax = 15_000 // milliseconds
const bulkMin = 1024 * 1024 // bytes that a relay must carry so that files can go through it

/** Reads a message behind its length. */
export async function readMessage (stream, max) {
  let length = 0
  for (let shift = 0; ; shift += 7) {
    const [byte] = await stream.take(1)
    length |= (byte & 127) << shift
    if (byte < 128) break
    if (shift === 14) throw failure('broken', 'a message is too long')
  }
  if (length > max) throw failure('broken', 'a message is too long')
  return stream.take(length)
}

/** Asks the relay for a stream to the peer. Returns how many bytes it carries. */
async function connect (stream, peer) {
  await propose(stream, '/libp2p/circuit/relay/0.2.0/hop', delimited(field(1, CONNECT), field(2, field(1, idBytes(peer.key)))))
  const { 1: type, 4: limit, 5: status } = fields(await readMessage(stream, messageMax))
  if (type !== STATUS || status !== OK) throw failure('no-answer', `the relay does not reach the peer (${status})`)
  return (limit instanceof Uint8Array && fields(limit)[2]) || Infinity
}

/**
 * Connects to a peer through a relay, to which there is already a connection. Errors have the code no-answer or
 * wrong-peer. The property bulk of the result reports whether the relay also carries files. Aborting the signal closes
 * the connection, also later.
 */
export async function dialThrough (relay, peer, { identity, signal, accept }) {
  /** @type {import('./stream.js').Stream | undefined} */
  let stream
  const late = () => failure('no-answer', 'the peer does not answer through the relay')
  try {
    return await within(dialMax, signal, late, (async () => {
      stream = await relay.openStream()
      const bytes = await connect(stream, peer)
      const ciphers = await startHandshake(stream, none, identity, peer.key, first => propose(stream, '/noise', first))
      const secure = new SecureStream(stream, ciphers)
      await propose(secure, '/yamux/1.0.0')
      const session = Object.assign(new Session(secure, accept), { bulk: bytes >= bulkMin })
      const close = () => session.close()
      signal?.addEventListener('abort', close)
      session.closed.then(() => signal?.removeEventListener('abort', close))
      return session
    })())
  } catch (error) {
    stream?.reset()
    throw error
  }
}
