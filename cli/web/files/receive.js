// The field for receiving: a code, a link, a name or an invitation. The download then runs in the
// background: files are listed in the transfers, and a message appears as a notice.

import { post } from './api.js'
import { codeSearch } from './codes.js'
import { $, act, alarm, ask } from './dom.js'
import { closeResults, offerToSearch, searchFor } from './find.js'
import { here } from './here.js'
import { offerToJoinGroup } from './invitations.js'
import { t } from './lang.js'
import { makeRoom } from './now.js'
import { go } from './places.js'
import { offerToJoin } from './syncing.js'
import { setAlias, visible } from './text.js'
import { get } from './transfers.js'
import { said } from './words.js'

const search = codeSearch($('get').what, $('received'),
  { looking: t.lookingForSender, dht: t.stillLooking, dialling: t.reachingSender, elsewhere: t.senderElsewhere, cancel: t.cancelReceiving }, receive)

const searchFilter = /(^|\s)(ext:|size:|")/

export function start() {
  const field = $('get').what
  $('get').addEventListener('submit', act(async () => {
    const what = field.value.trim()
    search.end()
    closeResults()
    const typed = await post('typed', { text: what })
    if (typed.is_code) return void take().catch(alarm) // not awaited, because the next click may cancel it
    try {
      await (searchFilter.test(what) ? searchFor(what) : get({ what }))
    } catch (error) { // codes and invitations are secret, so the API refuses to search for them as names
      if (error.key === 'error.is_invitation') {
        if (await offerToJoinGroup(what)) field.value = ''
        return
      }
      if (error.key === 'error.is_browser_link') return offerToOpen(error)
      if (error.key === 'error.may_be_code') return offerToSearch(what, error)
      throw error
    }
    if (!$('find').hidden) return
    if (field.value.trim() === what) field.value = '' // otherwise the user is already typing the next one
  }))
}

/**
 * prefill shows the first page with a text in the field. It makes no request.
 * @param {string} text
 */
export function prefill(text) {
  go('send')
  $('get').what.value = text
  $('get').what.focus()
}

/**
 * offerToOpen opens a link for browsers in a new tab. It asks first, because browsers open a tab only right after a click.
 * @param {{values: {link: string}}} refusal
 */
async function offerToOpen(refusal) {
  const openTab = () => window.open(refusal.values.link, '_blank', 'noopener,noreferrer')
  const isOpened = await ask(t.browserLink, said(refusal), t.open, openTab)
  if (isOpened) $('get').what.value = ''
}

// take searches for the sender with the code in the field.
async function take() {
  if (!here.folder) throw new Error(t.noFolderToSave)
  makeRoom()
  await search.take()
}

async function receive(code, on, signal) {
  try {
    const offer = await post('receive', { code, dir: here.folder, detached: true }, on, signal)
    if (offer.alias) setAlias(offer.from, visible(offer.alias))
  } catch (error) {
    if (error.key !== 'code.for_syncing') throw error
    offerToJoin(code)
  }
}
