// The QR code of a row's link, and the dialog that enlarges it.

import { $, button, h, show } from './dom.js'
import { t } from './lang.js'
import { field, fitsQR, picture } from './links.js'

/** @type {{opener: HTMLElement, image: HTMLElement} | undefined} the last QR code that was opened */
let last

/**
 * makeQRButton returns the QR code as a button, or nothing if the link is too long for one.
 * @type {(name: string, link: string, explanation: string) => HTMLElement | undefined}
 */
export function makeQRButton(name, link, explanation) {
  if (!fitsQR(link)) return
  const opener = button(picture(link, t.phoneQR), t.onThing(t.enlargeQR, name), () => {
    last = { opener, image: picture(link, t.phoneQR) }
    show(name, last.image, h('p', {}, explanation), field(link, t.browserLink))
  })
  opener.setAttribute('aria-haspopup', 'dialog')
  return Object.assign(opener, { className: 'qr-button', title: t.enlargeQR })
}

/** @type {() => void} closeEndedQR closes the dialog if its link has left the page, because it then works no more. */
export function closeEndedQR() {
  const isOpen = $('dialog').open && last?.image.isConnected
  if (!isOpen || last.opener.isConnected) return
  $('dialog').close()
  $('send-h').focus({ preventScroll: true })
}
