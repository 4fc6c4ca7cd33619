// The search for the device that has made a code: a sender, or a device of a synced folder.

import { alarm, button, h, remover, setText } from './dom.js'
import { searchInternet } from './internet.js'
import { t } from './lang.js'
import { said } from './words.js'

const patience = 3000 // ms until the user is asked to check the number, and whether to search the internet
const internetSearch = 20000 // ms; if a search fails sooner after this peer has joined the IPFS network, it is repeated

// codeSearch returns the functions that begin and end a search for the code in a field. The search is shown in list, with
// the texts { looking, dht, dialling, elsewhere, note, cancel }. use(code, on, signal) sends the request that uses the code.
export function codeSearch(field, list, texts, use) {
  let search // current search, or the last one while its result is shown

  // The field keeps the code until the device is found, so that the user can correct it. Each call cancels the previous search.
  async function take() {
    const code = field.value.trim()
    search?.end()
    const mine = search = begin(list, texts, code.split('#').pop().replaceAll('p2pshare', '').match(/\d+/)?.[0] ?? '', take) // a page link has the code after its #
    try {
      await use(code, line => {
        if (line.event === 'progress') mine.at(line.phase)
        if (line.event === 'note') mine.doubt()
        if (line.event === 'warning') mine.warn(said(line))
      }, mine.signal)
      mine.end()
      if (field.value.trim() === code) field.value = ''
    } catch (error) {
      if (error.name === 'AbortError') return
      if (error.kind === 'no_sender' && Date.now() - mine.joined < internetSearch) return take()
      mine.fail(error)
    }
  }
  return { take, end: () => search?.end() }
}

// begin shows a running search. It shows only the number of the code, because the words are
// secret. again repeats the search.
function begin(list, texts, number, again) {
  const stop = new AbortController()
  const state = h('p', { class: 'meta', role: 'status' }, texts.looking)
  const doubt = h('p', { class: 'warn', role: 'status' })
  const row = h('li', {}, h('div', { class: 'item short' }, h('div', { class: 'text' }, h('p', { class: 'title' }, t.codeNumber(number)), doubt, state),
    h('div', { class: 'acts' }, button(t.cancel, texts.cancel, async () => mine.end()))))
  let failed = false, asked = false, warning = ''
  const mine = {
    signal: stop.signal,
    joined: 0, // when this peer joined the IPFS network, if the user allowed it meanwhile
    at(phase) {
      setText(state, texts[phase] ?? texts.looking)
      if (phase === 'dialling') mine.found()
    },
    warn(text) {
      warning = text
      setText(doubt, text)
    },
    doubt() {
      setText(doubt, warning || t.nobodyHas(number))
      if (asked) return
      asked = true
      searchInternet(texts.elsewhere, texts.note, () => {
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
      row.querySelector('button').replaceWith(remover(t.codeNumber(number), mine.end))
    },
    end() {
      clearTimeout(late)
      stop.abort()
      row.remove()
    },
  }
  const late = setTimeout(mine.doubt, patience)
  list.replaceChildren(row)
  return mine
}
