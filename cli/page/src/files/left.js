// Sealed offers, which the sender has left at another peer. Only the six words of the code open them.
// cli/manual/protocols-offers.md describes them in "Sealed offers" and "The file data".
import { chacha20poly1305 } from '@noble/ciphers/chacha.js'
import { hmac } from '@noble/hashes/hmac.js'
import { sha256 } from '@noble/hashes/sha2.js'
import { bytesToHex, concatBytes, utf8ToBytes } from '@noble/hashes/utils.js'
import { fromBase64 } from './code.js'
import { downloadAll } from './data.js'
import { fail } from './errors.js'
import { isOffer } from './offer.js'
import { scrypt } from './scrypt.js'
import { GROUP, groupCount } from './tree.js'

const NONCE = 12
const SEGMENT = GROUP - 16 // plain bytes in a chunk group

// HKDF-SHA-256 without salt
const derive = (secret, info) => hmac(sha256, hmac(sha256, new Uint8Array(32), secret), utf8ToBytes(info + '\x01'))

/**
 * Returns the keys of a code with six words: `note` opens the offer, and `code` is what the page proves
 * to the peer that has it.
 */
export function keysOf (code) {
  const number = code.slice(0, 4)
  const secret = scrypt(utf8ToBytes(code.slice(5)), utf8ToBytes('p2pshare/left/1\0' + number), 2 ** 15).subarray(0, 16)
  const key = name => derive(secret, 'p2pshare/left/1/' + name)
  return { note: key('note'), code: number + '-' + bytesToHex(key('verifier')) }
}

/** Returns an offer with its plain items and text. Of what the other peer says itself, only the ID is used. */
export function openOffer ({ id, sealed }, key) {
  try {
    const note = fromBase64(sealed)
    const plain = chacha20poly1305(key, note.subarray(0, NONCE)).decrypt(note.subarray(NONCE))
    const { alias, text, files, items = [] } = JSON.parse(new TextDecoder().decode(plain))
    const offer = { id, alias, text, ...(files && { files }), items, count: items.length, size: items.reduce((sum, item) => sum + item.size, 0), life_s: 1, sealed }
    if (isOffer({ ...offer, items: items.map(item => ({ ...item, attrs: null })) })) return offer // attrs is a range here
  } catch {}
  throw fail('wrong-data', 'the description of the offer was changed')
}

/** Returns the items of an opened offer, whose encrypted files are given. */
export function openItems (offer, files) {
  if (files.length !== offer.items.length) throw fail('wrong-data', 'the offer has other files than those that were sealed')
  return offer.items.map(({ key, index, attrs, ...item }, i) => {
    const { id } = files[i]
    const file = new Sealed({ id, size: sealedSize(attrs ? attrs[0] + attrs[1] : item.size) }, fromBase64(key))
    const part = range => range && { from: { file, at: range[0] }, size: range[1] }
    return { ...item, id: id && item.id, from: { file, at: 0 }, listing: part(index), attrs: part(attrs) }
  })
}

/** Returns the size of the encrypted file for this number of plain bytes, which are padded. */
export function sealedSize (plain) {
  const unit = Math.max(4096, 2 ** (plain.toString(2).length - 7))
  const padded = Math.ceil(plain / unit || 1) * unit
  return padded + 16 * Math.ceil(padded / SEGMENT)
}

/** An encrypted file, which contains the plain bytes of several contents. */
class Sealed {
  #file
  #key
  constructor (file, key) {
    this.#file = file
    this.#key = derive(key, 'p2pshare/seal/1')
  }

  #open (group, bytes) {
    const nonce = new Uint8Array(NONCE)
    new DataView(nonce.buffer).setUint32(7, group)
    nonce[11] = group + 1 === groupCount(this.#file.size) ? 1 : 0
    try {
      return chacha20poly1305(this.#key, nonce).decrypt(bytes)
    } catch {
      throw fail('wrong-data', `chunk group ${group} was not sealed by the sender`)
    }
  }

  /** Like downloadAll, for contents of this file that follow each other. */
  async download (remote, contents, write, options) {
    const groupAt = at => Math.min(Math.floor(at / SEGMENT), groupCount(this.#file.size) - 1)
    const last = contents.at(-1)
    let index = 0
    let { from, have = 0 } = contents[0]
    const part = { ...this.#file, have: groupAt(from.at + have) * GROUP, end: groupAt(last.from.at + last.size) + 1 }
    await downloadAll(remote, [part], async (file, position, bytes) => {
      const group = position / GROUP
      const plain = this.#open(group, bytes)
      for (let content; (content = contents[index]); have = 0) {
        const start = content.from.at - group * SEGMENT
        const piece = plain.subarray(start + have, start + content.size)
        if (piece.length > 0 || content.size === 0) await write(content, have, piece)
        have += piece.length
        if (have < content.size) break
        index++
      }
    }, options)
  }
}
