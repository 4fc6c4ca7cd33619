// Shows what somebody offers, and downloads it.

import { fail } from '../files/errors.js'
import { openItems } from '../files/left.js'
import { followOffer, takeOffer, tellDelivered, tellOffer } from '../files/offer.js'
import { visible, visibleText } from '../../../web/files/visible.js'
import { awake } from './awake.js'
import { button, copier, h, setText, setTitle, show } from './dom.js'
import { explain, isFinal } from './errors.js'
import { size, t } from './lang.js'
import { showItems } from './look.js'
import { newProgress } from './progress.js'
import { countMeant, expand, openFile, plan } from './save.js'
import { deviceName } from './store.js'

const saveErrors = ['no-space', 'not-saved', 'other-tab']
const gone = ['missing', 'changed'] // errors that concern one file
const reportMax = 10_000 // milliseconds in which the sender must confirm a report about picked files
const separateMax = 10 // files that are saved one by one, unless the user chooses otherwise

/**
 * Shows an offer, or shared content, which has no sender: { items: [{ name, kind, id }] }. A message that has arrived before
 * needs no remote.
 */
export function showOffer (remote, offer) {
  const { items = [], text } = offer
  const count = offer.count ?? items.length
  const from = offer.alias && visible(offer.alias)
  const message = text && h('p', { class: 'text', dir: 'auto', tabindex: 0 }, visibleText(text))
  const title = count === 0 ? t.messageFrom(from ?? t.someone) : count === 1 ? h('bdi', {}, visible(items[0].name)) : t.files(count)
  const about = h('p', { class: 'quiet' })
  const zip = h('input', { type: 'checkbox', checked: count > separateMax })

  show(
    count > 0 && from && h('p', { class: 'from' }, ...t.from(h('bdi', {}, from))),
    h('h1', {}, title),
    count > 0 && about,
    message && [message, ...copier(message, text)],
    count > 1 && h('label', { class: 'check' }, zip, ' ', t.asZip),
    count > 0 && downloader(remote, offer, { about, zip: count > 1 && zip }),
    offer.uses === 1 && h('p', { class: 'quiet' }, t.worksOnce)
  )
  if (count === 0 && remote) tellDelivered(remote, offer.id).then(() => remote.close())
}

// Returns the files, the button for the download, and everything that shows its progress.
function downloader (remote, offer, { about, zip }) {
  const progress = newProgress(t.progressOf(t.files(offer.count ?? 1)))
  const state = h('p', { role: 'status' })
  const alarm = h('p', { role: 'alert', class: 'alarm' })
  const note = h('p', { class: 'quiet' })
  const copies = h('div')
  const view = h('div')
  const start = button(t.download, () => run())
  const pause = button(t.pause, () => stop.abort(new Error('paused')), { class: 'second', hidden: true })

  let stop // ends the current try
  let read // percentage that the sender has read before the download can start
  let items // with their sizes and files, as soon as they are known
  let picked // the items that the user wants; undefined: all
  const savedPicks = new Map() // the size of each picked file that was saved, by its ID and name
  let canPick = false // the view has a button, which replaces start
  let looks = 0 // pictures that are being loaded
  let files // to save
  let meant = 0 // number of files that the sender meant to send
  let finished = false
  let problem // why some of the files are not saved
  let incomplete = false // the sender may still have one of these files
  let next = 0 // index of the first unsaved one

  let answers = 0
  const onRead = bytes => {
    answers++
    read = Math.min(100, Math.floor(100 * bytes / (offer.size || 1)))
    draw()
  }
  // The connection may be lost several times while the sender reads the files.
  const list = async () => {
    for (;;) {
      const before = answers
      try {
        const items = await takeOffer(remote, offer, deviceName(), { onRead, browsing: !isActive() })
        return offer.sealed ? openItems(offer, items) : items
      } catch (error) {
        if (answers === before || isFinal(error)) throw error
      }
    }
  }
  // The preparation starts before the click, because some browsers let the page ask for the
  // file's place only right after it.
  const prepare = async () => {
    problem = undefined
    const all = offer.id ? await list() : offer.items
    const here = await expand(remote, all)
    meant = offer.sealed && offer.files || countMeant(all, here)
    if (here.length < all.length) problem = fail('missing', 'an item has no ID')
    if (here.length === 0) throw problem
    return here
  }
  const describe = () => {
    const total = items?.reduce((sum, item) => sum + item.size, 0) ?? offer.size
    const single = (offer.count ?? 1) === 1 && offer.items[0].kind === 'dir'
    setText(about, [total !== undefined && size(total), single && t.isZip].filter(Boolean).join(', '))
  }
  const prepared = prepare()
  prepared.then(all => { items = all; describe(); look() }, () => {}) // run reports the error
    .then(updateIdle)
  describe()

  function isActive () { return !!stop && !stop.signal.aborted }
  function updateIdle () { remote.idle = !isActive() && looks === 0 }

  function look () {
    canPick = showItems(view, remote, items, { pick, connected })
    if (canPick && !stop) start.hidden = true
    view.hidden = canPick && isActive()
  }

  function connected (work) {
    looks++
    updateIdle()
    return work().finally(() => { looks--; updateIdle() })
  }

  function pick (some) {
    picked = some
    files = undefined
    next = 0
    finished = false
    copies.replaceChildren()
    run()
  }

  for (const event of ['lost', 'back', 'route']) remote.addEventListener(event, () => { progress.reset(); draw() })

  function draw () {
    if (finished) return
    const active = isActive()
    const lost = active && !remote.route
    if (active) setText(state, lost ? t.lost : files ? t.downloading : items || read === undefined ? t.preparing : t.stillReading(t.percent(read)))
    state.className = lost ? 'warn' : ''
    setText(note, active && remote.route === 'relay' ? t.relayed : '')
  }

  async function run () {
    stop = new AbortController()
    const { signal } = stop
    remote.idle = false
    view.hidden = canPick
    start.hidden = true
    pause.hidden = false
    pause.focus()
    setText(alarm, '')
    if (zip) zip.disabled = true
    progress.reset()
    draw()
    try {
      await awake(() => save(signal))
      finish()
    } catch (error) {
      const cause = signal.aborted ? signal.reason : error
      const begun = files?.[0].sink
      const paused = cause.message === 'paused' || cause.code === 'cancelled' // the dialog for the file's place
      if (paused && !begun) files = undefined // the user may choose another form
      if (zip) zip.disabled = !!begun
      if (saveErrors.includes(cause.code)) files[next].sink = undefined // the next try opens another one
      stop.abort()
      remote.idle = true
      progress.reset()
      draw()
      setText(state, paused && begun ? begun.placed ? t.pausedPlaced : t.paused : '')
      if (!paused) setText(alarm, explain(cause))
      setText(start, !paused ? t.again : begun ? t.resume : t.download)
      view.hidden = canPick && (!!begun || isFinal(cause))
      start.hidden = isFinal(cause) || canPick && paused && !begun
      if (isFinal(cause)) remote.close() // or it would try to connect again for ever
      pause.hidden = true
      progress.element.hidden = !paused
      if (!start.hidden) start.focus()
    } finally {
      setTitle(document.querySelector('h1').textContent)
    }
  }

  async function save (signal) {
    if (offer.id) {
      followOffer(remote, offer, {
        signal,
        onState: now => { if (['ended', 'expired', 'locked'].includes(now)) stop.abort(Object.assign(new Error('the offer is over'), { code: 'ended' })) }
      }).catch(console.info)
    }
    let clicked = true // browsers ask for the file's place only after a click
    items ??= await Promise.race([prepared.catch(prepare), aborted(signal)])
    const hasPaths = picked?.some(item => item.within !== picked[0].within) // only an archive keeps files of several folders apart
    if (zip && hasPaths) zip.checked = true
    const asZip = zip ? zip.checked : hasPaths || picked?.length > separateMax
    files ??= plan(remote, picked ?? items, asZip && zipName(offer))
    draw()
    const sum = list => list.reduce((sum, { size }) => sum + size, 0)
    for (; next < files.length; next++) {
      const file = files[next]
      const before = sum(files.slice(0, next))
      file.sink ??= await openFile(file, clicked)
      clicked = false
      try {
        await file.write(file.sink, { signal, onProgress: bytes => progress.update(before + bytes, sum(files)) })
      } catch (error) {
        if (!gone.includes(error.code) || files.length === 1) throw error
        problem = error
        incomplete = true
        if (file.sink.placed || error.code === 'changed') await file.sink.discard() // the others continue if the file is offered again
        files.splice(next--, 1)
        continue
      }
      await file.sink.finish()
    }
  }

  function reportPicks () {
    for (const file of picked.flatMap(item => item.files ?? item)) {
      if (file.kind !== 'dir') savedPicks.set(file.id + (file.path ?? file.name).split('/').pop(), file.size)
    }
    const part = { count: savedPicks.size, size: [...savedPicks.values()].reduce((sum, size) => sum + size, 0) }
    return reportWaiting({ browsing: true, picked: part })
  }

  /** @param {CallOptions} saved */
  function reportWaiting (saved) {
    const late = new AbortController()
    setTimeout(() => late.abort(), reportMax)
    return tellOffer(remote, offer.id, 'waiting', { ...saved, signal: late.signal }).catch(console.info)
  }

  async function finish () {
    finished = true
    pause.hidden = progress.element.hidden = true
    setText(note, '')
    const tally = { files: files.reduce((sum, file) => sum + file.count, 0), of: meant }
    const part = !picked && tally.files < tally.of ? t.onlyFiles(tally.files, tally.of) + '. ' : ''
    state.className = part ? 'warn' : 'good'
    if (problem) setText(alarm, explain(problem))
    setText(state, part + t.saved(part ? 1 : files.length) + (files[0].sink.placed ? '' : ' ' + t.savedWhere))
    if (zip) zip.parentElement.hidden = zip.disabled = !picked
    state.tabIndex = -1
    state.focus()
    // The page does not learn whether the browser's downloads have saved a file.
    const again = files.filter(file => !file.sink.placed).map(({ name, sink }) =>
      button(t.saveAgain(visible(name)), () => sink.finish().catch(error => setText(alarm, explain(error))), { class: 'second' }))
    if (picked) { // the link is not used up, so the user can pick more
      if (again.length) copies.append(h('details', {}, h('summary', {}, t.notThere), again))
      if (offer.id && !incomplete) await reportPicks()
      view.hidden = false
      stop.abort()
      return updateIdle()
    }
    copies.append(...again)
    // After a delivery, the device that stores a sealed offer deletes it.
    if (offer.id && !incomplete && !(problem && offer.sealed)) await tellDelivered(remote, offer.id)
    else if (offer.id && !offer.sealed) await reportWaiting({ tally })
    remote.close()
    stop.abort() // ends followOffer
  }

  return [progress.element, state, alarm, start, pause, copies, note, view]
}

const aborted = signal => new Promise((resolve, reject) => signal.addEventListener('abort', () => reject(signal.reason)))

// zipName returns the name of the file for several items.
const zipName = ({ alias }) => [alias && visible(alias).replace(/[\\/:*?"<>|]/g, ' ').trim(), new Date().toISOString().slice(0, 10)].filter(Boolean).join(' ') + '.zip'
