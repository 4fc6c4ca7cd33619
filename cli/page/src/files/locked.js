// Links of the form TOKEN/ENCRYPTED CODE/PEERS, to which the QR code of an offer leads. The format is described in
// cli/manual/protocols-offers.md, "The link for the local network".
import { chacha20poly1305 } from '@noble/ciphers/chacha.js'
import { sha256 } from '@noble/hashes/sha2.js'
import { utf8ToBytes } from '@noble/hashes/utils.js'
import { fromBase64url } from '../net/bytes.js'
import { fail } from './errors.js'

const NONCE = 12 // bytes

/**
 * Returns the token of such a link, and undefined for other links.
 * @param {string} fragment
 */
export const tokenOf = fragment => /^([A-Z2-7]{26,})\/[\w-]+\/[\w-]+$/.exec(fragment)?.[1]

/**
 * Returns the link as CODE/PEERS. Throws an error with the code wrong-code.
 * @param {string} fragment
 */
export function unlockLink (fragment) {
  const [token, encrypted, peers] = fragment.split('/')
  const key = sha256(utf8ToBytes('p2pshare/link-code/1\n' + token))
  const bytes = fromBase64url(encrypted) ?? new Uint8Array()

  try {
    const padded = chacha20poly1305(key, bytes.subarray(0, NONCE)).decrypt(bytes.subarray(NONCE))
    return new TextDecoder().decode(padded).trim() + '/' + peers
  } catch {
    throw fail('wrong-code', 'the token does not decrypt the code')
  }
}
