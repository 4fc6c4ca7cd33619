// Shows the text of a message, which may come from a stranger.

import { copier, h } from './dom.js'
import { t } from './lang.js'
import { visibleText } from './text.js'

// An address ends before the punctuation of its sentence. It includes only brackets that it has opened. Chinese and Japanese
// have no space after their punctuation, so that ends an address wherever it stands, like quotes and an ellipsis.
const webAddress = /(\bhttps?:\/\/(?:[^\s<>"\\()“”„«»‹›…、。，；：！？（）「」『』【】《》]|\([^\s<>"\\()]*\))+(?<![.,;:!?'‘’*\]]))/i

/**
 * makeLink leaves an address with a user name as text, because that name can pose as the host.
 * @type {(address: string) => HTMLElement | string}
 */
const makeLink = address => URL.canParse(address) && !/^[^/]*\/+[^/]*@/.test(address)
  ? h('a', { href: address, target: '_blank', rel: 'noopener noreferrer' }, address) : address

/** @type {(text: string) => HTMLElement} */
export const messageBox = text => h('div', { class: 'text-box', tabindex: 0, role: 'group', 'aria-label': t.theMessage, dir: 'auto' },
  visibleText(text).split(webAddress).map((part, i) => i % 2 ? makeLink(part) : part))

/** @type {(text: string) => HTMLElement} The button copies the visible text. */
export const messageCopier = text => copier(visibleText(text), t.messageCopied, t.copy, t.copyMessage)
