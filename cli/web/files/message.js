// Shows the text of a message, which may come from a stranger.

import { copier, h } from './dom.js'
import { t } from './lang.js'
import { visibleText } from './text.js'

// An address ends before the punctuation of its sentence. It includes only brackets that it has opened. Chinese and Japanese
// have no space after their punctuation, so that ends an address wherever it stands, like quotes and an ellipsis.
const addressPart = /[^\s<>"\\()“”„«»‹›…、。，；：！？（）「」『』【】《》]|\([^\s<>"\\()]*\)/.source
const webAddress = new RegExp(String.raw`(\bhttps?://(?:${addressPart})*(?![.,;:!?'‘’*\]])(?:${addressPart}))`, 'i')

/** @type {(address: string) => boolean} An address with a user name stays text, because that name can pose as the host. */
function canLink(address) {
  try {
    return Boolean(new URL(address)) && !/^[^/]*\/+[^/]*@/.test(address)
  } catch {
    return false
  }
}

/** @type {(address: string) => HTMLElement | string} */
const makeLink = address => canLink(address) ? h('a', { href: address, target: '_blank', rel: 'noopener noreferrer' }, address) : address

/** @type {(text: string) => string} findSite returns the host of a message that is only a link, and otherwise an empty text. */
export function findSite(text) {
  const address = visibleText(text).trim()
  return address.match(webAddress)?.[0] === address && canLink(address) ? new URL(address).host : ''
}

/** @type {(text: string) => HTMLElement} */
export const messageBox = text => h('div', { class: 'text-box', tabindex: 0, role: 'group', 'aria-label': t.theMessage, dir: 'auto' },
  visibleText(text).split(webAddress).map((part, i) => i % 2 ? makeLink(part) : part))

/** @type {(text: string) => HTMLElement} The button copies the text as it was sent, without the escapes of messageBox. */
export const messageCopier = text => copier(text, t.messageCopied, t.copy, t.copyMessage)
