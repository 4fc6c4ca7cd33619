// The field for receiving: a code from the sender, a link, or a name. The download then runs in the
// background: files are listed in the transfers, and a message appears as a notice.

import { post } from './api.js'
import { $, act, alarm, button, h, remember, setText } from './dom.js'
import { closeResults, searchFor } from './find.js'
import { here } from './here.js'
import { searchInternet } from './internet.js'
import { t } from './lang.js'
import { makeRoom } from './now.js'
import { setAlias, visible } from './text.js'
import { get } from './transfers.js'
import { said } from './words.js'

const patience = 3000 // ms until the user is asked to check the number, and whether to search the internet
const internetSearch = 20000 // ms; if a search fails sooner after this peer has joined the IPFS network, it is repeated

let search // current search, or the last one while its result is shown

// partOfCode matches a number that is no year, alone or with words. The peer then says what is missing or wrong.
const partOfCode = /^(?!(19|20)\d\d\b)\d{4,6}([\s-]+[a-z]+)*$/i

export function start() {
  const field = $('get').what
  remember($('get').passOn)
  $('get').addEventListener('submit', act(async event => {
    const what = field.value.trim()
    search?.end()
    closeResults()
    if (event.submitter !== $('search') && partOfCode.test(what)) return void take(field).catch(alarm)
    try {
      await (event.submitter === $('search') ? searchFor(what) : get({ what }))
    } catch (error) { // a code is secret, so the API refuses to search for it as a name
      if (error.reason !== 'usage' || !/^(\S+#)?\d{4,6}(\D|$)/.test(what)) throw error
      closeResults()
      take(field).catch(alarm) // not awaited, because the next click may cancel it
      return
    }
    if (event.submitter === $('search')) return
    if (field.value.trim() === what) field.value = '' // otherwise the user is already typing the next one
  }))
}

// take searches for the sender with the code in a field. The field keeps the code until the
// sender is found, so that the user can correct it. Each call cancels the previous search.
async function take(field) {
  const code = field.value.trim()
  if (!here.folder) throw new Error(t.noFolderToSave)
  search?.end()
  makeRoom()
  const mine = search = begin(code.split('#').pop().match(/\d+/)?.[0] ?? '', () => take(field).catch(alarm)) // a page link has the code after its #
  try {
    const offer = await post('receive', { code, dir: here.folder, detached: true }, line => {
      if (line.event === 'progress') mine.at(line.phase)
      if (line.event === 'note') mine.doubt()
    }, mine.signal)
    mine.end()
    if (offer.alias) setAlias(offer.from, visible(offer.alias))
    if (field.value.trim() === code) field.value = ''
  } catch (error) {
    if (error.name === 'AbortError') return
    if (error.kind === 'no_sender' && Date.now() - mine.joined < internetSearch) return take(field)
    mine.fail(error)
  }
}

const phases = { dht: t.stillLooking, dialling: t.reachingSender }

// begin shows a running search. It shows only the number of the code, because the words are
// secret. again repeats the search.
function begin(number, again) {
  const stop = new AbortController()
  const state = h('p', { class: 'meta', role: 'status' }, t.lookingForSender)
  const doubt = h('p', { class: 'warn', role: 'status' })
  const row = h('li', {}, h('div', { class: 'item short' }, h('div', { class: 'text' }, h('p', { class: 'title' }, t.codeNumber(number)), doubt, state),
    h('div', { class: 'acts' }, button(t.cancel, t.cancelReceiving, async () => mine.end()))))
  let failed = false, asked = false
  const mine = {
    signal: stop.signal,
    joined: 0, // when this peer joined the IPFS network, if the user allowed it meanwhile
    at(phase) {
      setText(state, phases[phase] ?? t.lookingForSender)
      if (phase === 'dialling') mine.found()
    },
    doubt() {
      setText(doubt, t.nobodyHas(number))
      if (asked) return
      asked = true
      searchInternet(() => {
        mine.joined = Date.now()
        row.querySelector('button').focus() // the button of the question had it
        if (failed) again()
      }).then(question => row.append(question), alarm)
    },
    found() {
      clearTimeout(late)
      setText(doubt, '')
    },
    fail(error) {
      mine.found()
      failed = true
      state.className = 'bad'
      setText(state, said(error))
      const dismiss = row.querySelector('button')
      setText(dismiss, t.dismiss)
      dismiss.setAttribute('aria-label', t.dismissThing(t.codeNumber(number)))
    },
    end() {
      clearTimeout(late)
      stop.abort()
      row.remove()
    },
  }
  const late = setTimeout(mine.doubt, patience)
  $('received').replaceChildren(row)
  return mine
}
