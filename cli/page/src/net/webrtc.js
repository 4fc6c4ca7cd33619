// Connections by libp2p's webrtc-direct, which a browser can only dial. No SDP is changed after the browser
// has made it (handshake version 2). Spec: libp2p/specs, webrtc/webrtc-direct.md and webrtc/README.md.
import { broken, failure, hex, join, none, unhex, utf8, varint } from './bytes.js'
import { answerHandshake } from './noise.js'
import { fields } from './protobuf.js'
import { Stream } from './stream.js'
import { within } from './wait.js'

const FIN = 0, STOP_SENDING = 1, RESET = 2, FIN_ACK = 3 // flags of a message

const dialMax = 15_000 // milliseconds for a whole handshake
const gatherMax = 2000 // milliseconds until a STUN server has answered
const closeMax = 10_000 // milliseconds until the peer has confirmed the end of a stream
const messageMax = 16384 // of a message that is sent
const receiveMax = 65536 // of a message that is received
const joinMax = 1024 // messages up to this length are sent together with their header
const bufferedMax = 256 * 1024 // bytes that the browser may still have to send when send continues
const heldMax = 64 * 1024 * 1024 // bytes of a connection that have arrived, but are not read yet
const incomingMax = 64 // streams that the peer may have open

/**
 * A stream on a data channel. Each message is a length and { 1: flag, 2: bytes }. A browser can't slow down a
 * peer that sends too fast, so the reader must not ask for more than it can hold.
 */
export class ChannelStream extends Stream {
  #channel
  #connection
  #rest = none // bytes of a message that is not complete
  #need = 0 // its length, or 0 if that is not known yet
  #reading = true // the peer has sent neither FIN nor RESET
  #writing = true // it has confirmed neither FIN nor sent STOP_SENDING
  #timer

  constructor (channel, connection) {
    super()
    this.#channel = channel
    this.#connection = connection
    channel.binaryType = 'arraybuffer'
    channel.bufferedAmountLowThreshold = bufferedMax / 2
    channel.onbufferedamountlow = () => {
      connection.heard = true // only a peer that receives gets more
      this.flush()
    }
    channel.onmessage = ({ data }) => this.#receive(data)
    /** @type {Promise<void>} Resolves when the stream can be used. */
    this.opened = new Promise((resolve, reject) => {
      if (channel.readyState === 'open') resolve()
      channel.onopen = () => {
        resolve()
        this.flush()
      }
      channel.onclose = () => {
        this.#closed()
        reject(failure('lost', 'the connection was lost'))
      }
    })
    this.opened.catch(() => {})
  }

  get route () { return this.#connection.route }

  #receive (data) {
    this.#connection.heard = true
    let bytes = new Uint8Array(data)
    try {
      // go-libp2p sends a length and its message apart, so that this is the usual case:
      if (this.#need === bytes.length && this.#rest.length === 0) {
        this.#need = 0
        return this.#message(bytes)
      }
      if (this.#rest.length > 0) bytes = join(this.#rest, bytes)
      for (;;) {
        if (this.#need === 0) bytes = this.#length(bytes)
        if (this.#need === 0 || bytes.length < this.#need) break
        const message = bytes.subarray(0, this.#need)
        bytes = bytes.subarray(this.#need)
        this.#need = 0
        this.#message(message)
      }
      this.#rest = bytes
    } catch (error) {
      this.#abort(error)
    }
  }

  /** Reads the length of the next message, and returns the bytes behind it. */
  #length (bytes) {
    for (let i = 0, n = 0; i < bytes.length; i++) {
      n |= (bytes[i] & 127) << 7 * i
      if (n > receiveMax || i > 2) throw broken('a message is too long')
      if (bytes[i] > 127) continue
      if (n === 0) throw broken('a message is empty')
      this.#need = n
      return bytes.subarray(i + 1)
    }
    return bytes
  }

  #message (message) {
    // Most messages contain only bytes: 12, their length, and the bytes.
    const two = message[1] > 127
    const length = two ? message[1] & 127 | message[2] << 7 : message[1]
    if (message[0] === 0x12 && length === message.length - (two ? 3 : 2)) return this.#data(message.subarray(two ? 3 : 2))
    const { 1: flag, 2: bytes } = fields(message)
    if (bytes instanceof Uint8Array) this.#data(bytes)
    if (flag === FIN) {
      this.#flag(FIN_ACK)
      this.#reading = false
      this.end()
    } else if (flag === FIN_ACK) {
      this.#writing = false
    } else if (flag === STOP_SENDING) {
      this.#writing = false
      this.stopWriting(failure('reset', 'the peer reads no more of the stream'))
    } else if (flag === RESET) {
      this.#reading = this.#writing = false
      this.fail(failure('reset', 'the peer ended the stream'))
    }
    this.#closeIfDone()
  }

  #data (bytes) {
    if (!this.#reading) return
    this.#connection.held += bytes.length
    this.push(bytes)
    if (this.#connection.held > heldMax) this.#abort(broken('the peer sent more than was asked for'))
  }

  consumed (n) { this.#connection.held -= n }

  write (bytes) {
    const channel = this.#channel
    if (channel.readyState !== 'open' || channel.bufferedAmount > bufferedMax) return 0
    const part = bytes.subarray(0, messageMax - 8)
    const length = varint(part.length)
    const header = join(varint(part.length + length.length + 1), Uint8Array.of(0x12), length)
    if (part.length <= joinMax) {
      channel.send(join(header, part))
    } else { // pion reads a message only into a buffer that holds all of it, and go-libp2p begins with a small one
      channel.send(header)
      channel.send(part)
    }
    return part.length
  }

  writeEnd () { this.#flag(FIN) }

  #flag (flag) { if (this.#channel.readyState === 'open') this.#channel.send(Uint8Array.of(2, 8, flag)) }

  /** Ends the stream. The peer still gets everything that was sent. */
  close () {
    this.closeWrite()
    if (this.#reading) this.#flag(STOP_SENDING)
    this.#reading = false
    this.stopReading(failure('closed', 'the stream is closed'))
    this.#closeIfDone()
    this.#timer ??= setTimeout(() => this.#channel.close(), closeMax)
  }

  #closeIfDone () { if (!this.#reading && !this.#writing) this.#channel.close() }

  /** Ends the stream at once, in both directions. */
  reset () { this.#abort(failure('closed', 'the stream is closed')) }

  #abort (error) {
    if (this.#reading || this.#writing) this.#flag(RESET)
    this.#reading = this.#writing = false
    this.stopReading(error)
    this.stopWriting(error)
    this.#channel.close()
  }

  #closed () {
    clearTimeout(this.#timer)
    this.#reading = this.#writing = false
    this.fail(failure('lost', 'the connection was lost'))
  }
}

/** A connection to a peer. */
class Connection {
  route = 'direct'
  bulk = true
  heard = false // whether something has arrived since this was set to false
  held = 0 // bytes that have arrived, but are not read yet
  accept = stream => stream.reset()
  #pc
  #end
  #incoming = 0 // streams that the peer has open

  constructor (pc) {
    this.#pc = pc
    /** Resolves when the connection has ended. */
    this.closed = new Promise(resolve => { this.#end = resolve })
    this.closed.then(() => pc.close())
    pc.ondatachannel = ({ channel }) => {
      if (this.#incoming === incomingMax) return channel.close()
      this.#incoming++
      channel.addEventListener('close', () => this.#incoming--)
      this.accept(new ChannelStream(channel, this))
    }
  }

  close () { this.#end() }

  /** Opens a stream without a protocol. */
  async openStream () {
    const stream = new ChannelStream(this.#pc.createDataChannel(''), this)
    await stream.opened
    return stream
  }
}

/** Returns the remote description for a peer that listens at the addresses. */
function describe (addresses, certhash, password) {
  const [{ version, host, port }] = addresses
  const fingerprint = hex(certhash.subarray(2)).toUpperCase().match(/../g).join(':')
  return [
    'v=0', `o=- 0 0 IN IP${version} ${host}`, 's=-', 't=0 0', 'a=ice-lite',
    `m=application ${port} UDP/DTLS/SCTP webrtc-datachannel`, `c=IN IP${version} ${host}`,
    'a=mid:0', 'a=ice-options:ice2', `a=ice-ufrag:${password}`, `a=ice-pwd:${password}`,
    `a=fingerprint:sha-256 ${fingerprint}`, 'a=setup:passive', 'a=sctp-port:5000', `a=max-message-size:${messageMax}`,
    ...addresses.map(({ host, port }, i) => `a=candidate:${i + 1} 1 UDP ${addresses.length - i} ${host} ${port} typ host`),
    'a=end-of-candidates', ''
  ].join('\r\n')
}

/** A dial in two steps, so that the page's own addresses can be known before the peer's. */
export class Dialer {
  #pc
  #connection
  #channel
  #described

  /** stun has the addresses of STUN servers, which are needed only for candidates(). */
  constructor (stun = []) {
    const urls = stun.map(({ version, host, port }) => `stun:${version === 6 ? `[${host}]` : host}:${port}`)
    const pc = this.#pc = new RTCPeerConnection(urls.length > 0 ? { iceServers: [{ urls }] } : {})
    this.#connection = new Connection(pc)
    this.#channel = pc.createDataChannel('', { negotiated: true, id: 0 }) // stays open until the connection ends
    this.#channel.addEventListener('close', () => this.#connection.close())
    this.#described = pc.setLocalDescription()
    this.#described.catch(() => this.close())
  }

  close () { this.#connection.close() }

  /** Returns the browser's UDP addresses {address, port}, among them its public one as the STUN server sees it. */
  async candidates () {
    const found = []
    await new Promise(resolve => {
      const timer = setTimeout(resolve, gatherMax)
      const stop = () => { clearTimeout(timer); resolve(undefined) }
      this.#pc.onicecandidate = ({ candidate }) => {
        if (!candidate?.candidate) return stop()
        // Firefox has the fields of a candidate only since version 126. Source of the text: RFC 8839, section 5.1.
        const [,, protocol,, address, port,, type] = candidate.candidate.split(' ')
        if (/^udp$/i.test(protocol)) found.push({ address, port: Number(port) })
        if (type === 'srflx') stop() // the timeout for further ones can take ten seconds
      }
      this.#connection.closed.then(stop)
    })
    return found
  }

  /**
   * Dials the peer at all addresses at once, and proves who both are. accept gets each stream that the peer opens.
   * Throws an error with the code no-answer or wrong-peer.
   */
  async dial (peer, addresses, certhash, { identity, signal, accept }) {
    const connection = this.#connection
    const noAnswer = () => failure('no-answer', `no answer from ${addresses.map(({ host }) => host).join(', ')}`)
    const lost = connection.closed.then(() => { throw noAnswer() })
    const check = () => { if (/failed|closed/.test(this.#pc.connectionState + this.#pc.iceConnectionState)) connection.close() }
    this.#pc.onconnectionstatechange = check
    this.#pc.oniceconnectionstatechange = check // Firefox has only this one before version 113
    try {
      await within(dialMax, signal, noAnswer, Promise.race([lost, this.#prove(peer, addresses, certhash, identity, accept)]))
    } catch (error) {
      connection.close()
      throw error
    }
    return connection
  }

  async #prove (peer, addresses, certhash, identity, accept) {
    const pc = this.#pc
    const handshake = new ChannelStream(this.#channel, this.#connection)
    const early = [] // streams that the peer opens before it has proved its ID
    this.#connection.accept = stream => early.push(stream)
    await this.#described
    const own = name => new RegExp(`^a=${name}:(.+?)\\r?$`, 'm').exec(pc.localDescription.sdp)[1]
    // The peer learns the browser's password from this user name, in the first packet.
    await pc.setRemoteDescription({ type: 'answer', sdp: describe(addresses, certhash, 'libp2p+webrtc+v2/' + own('ice-pwd')) })
    await handshake.opened
    const ownHash = join(Uint8Array.of(0x12, 32), unhex(own('fingerprint').split(' ')[1].replaceAll(':', '').toLowerCase()))
    await answerHandshake(handshake, join(utf8('libp2p-webrtc-noise:'), ownHash, certhash), identity, peer.key)
    this.#connection.accept = accept
    early.forEach(accept)
  }
}

/** Dials a peer at one or more addresses with the same certhash. See Dialer.dial. */
export const dial = (peer, addresses, options) => new Dialer().dial(peer, addresses, addresses[0].certhash, options)
