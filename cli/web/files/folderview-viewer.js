// Shows the pictures and videos of a folder view one by one, over the whole window.

import { drawIcon, fileIcon, loadImage, make, makeName, typeOf } from './folderview-icon.js'
import { visible } from './visible.js'

/** @import { Entry, Source } from './folderview-icon.js' */

const swipeMin = 50 // pixels

/**
 * showViewer shows pictures until the user closes it, and returns the one that was shown last.
 * @param {HTMLElement} parent
 * @param {Entry[]} pictures
 * @param {Entry} first
 * @param {{ words: Record<string, any>, thumbnail?(entry: Entry): Source, picture?(entry: Entry, signal: AbortSignal): Source,
 *   save?(entry: Entry): (() => void) | void }} options
 * @param {{ has(entry: Entry): boolean, toggle(entry: Entry): void }} [ticks]
 * @returns {Promise<Entry>}
 */
export async function showViewer(parent, pictures, first, { words, thumbnail, picture, save }, ticks) {
  let at = pictures.indexOf(first)
  let loading = new AbortController()
  /** @type {(() => void) | void} */
  let afterClosing
  const control = (name, onclick) => make('button', { type: 'button', className: 'fv-' + name, 'aria-label': words[name], onclick }, drawIcon(name))
  const previous = control('previous', () => step(-1))
  const next = control('next', () => step(1))
  const caption = make('p', { role: 'status' })
  const note = make('p', { role: 'status', className: 'fv-note' })
  const tick = make('input', { type: 'checkbox', className: 'fv-tick', onchange: () => ticks.toggle(pictures[at]) })
  const saver = save && make('button', { type: 'button', className: 'fv-save', onclick: saveShown }, words.save)
  const stage = make('div', { className: 'fv-stage' })
  const dialog = make('dialog', { className: 'fv-viewer', 'aria-label': words.pictures },
    make('div', { className: 'fv-top' }, caption, ticks && make('label', {}, tick, words.select), saver, control('close', () => dialog.close())),
    stage, note, previous, next)

  /** @param {number} by */
  function step(by) {
    if (!pictures[at + by]) return
    at += by
    draw()
  }

  function saveShown() {
    afterClosing = save(pictures[at])
    if (afterClosing) dialog.close()
  }

  async function draw() {
    loading.abort()
    const { signal } = loading = new AbortController()
    const entry = pictures[at]
    const name = visible(entry.name)
    caption.replaceChildren(makeName(name), ' ', make('span', {}, words.position(at + 1, pictures.length)))
    tick.checked = ticks?.has(entry)
    previous.setAttribute('aria-disabled', at === 0)
    next.setAttribute('aria-disabled', at === pictures.length - 1)
    note.textContent = ''
    stage.replaceChildren(fileIcon(entry))

    if (typeOf(entry.name) === 'video') {
      const video = await loadVideo(() => picture?.(entry, signal), signal)
      if (signal.aborted) return
      video?.setAttribute('aria-label', name)
      if (video) stage.replaceChildren(video)
      else note.textContent = words.cantShow
      return
    }
    let whole
    const put = image => image && !signal.aborted && stage.replaceChildren(Object.assign(image, { alt: name }))
    const small = loadImage(() => thumbnail?.(entry), signal)
    small.then(image => whole || put(image))
    put(whole = await loadImage(() => picture?.(entry, signal), signal))
    const remark = whole ? '' : await small ? words.onlyPreview : words.cantShow
    if (!signal.aborted) note.textContent = remark
  }

  dialog.addEventListener('keydown', event => {
    const by = { ArrowLeft: -1, ArrowRight: 1, Home: -at, End: pictures.length - 1 - at }[event.key]
    if (by && !event.altKey && !isVideo(event.target)) step(by)
  })
  onSwipe(stage, step)
  parent.append(dialog)
  draw()
  dialog.showModal()
  const hasLeft = closeOnBack(dialog)
  await new Promise(resolve => dialog.addEventListener('close', resolve))
  loading.abort()
  dialog.remove()
  await hasLeft
  await new Promise(resolve => setTimeout(resolve)) // the step back may still move the focus
  if (afterClosing) afterClosing()
  return pictures[at]
}

/** @type {(target: EventTarget) => boolean} A video needs keys and swipes for its own controls. */
const isVideo = target => target instanceof HTMLVideoElement

/**
 * closeOnBack gives a dialog a step in the browser's history, so that Back closes it and stays on the page.
 * @param {HTMLDialogElement} dialog
 * @returns {Promise<void>} resolves when that step is gone
 */
async function closeOnBack(dialog) {
  const goBack = () => history.back()
  history.pushState(null, '')
  dialog.addEventListener('close', goBack)
  await new Promise(resolve => addEventListener('popstate', resolve, { once: true }))
  dialog.removeEventListener('close', goBack)
  dialog.close()
}

/**
 * loadVideo returns a player, or nothing if this browser can't play the file. signal ends the download.
 * @param {() => Source} load
 * @param {AbortSignal} signal
 * @returns {Promise<HTMLVideoElement | undefined>}
 */
async function loadVideo(load, signal) {
  const source = await Promise.resolve().then(load).catch(() => undefined)
  if (!source || signal.aborted) return undefined
  const address = typeof source === 'string' ? source : URL.createObjectURL(source)
  const video = make('video', { controls: true, playsInline: true, preload: 'metadata', src: address })
  return new Promise(resolve => {
    video.onloadedmetadata = () => resolve(video)
    video.onerror = () => resolve(undefined)
    signal.addEventListener('abort', () => {
      video.removeAttribute('src')
      video.load()
      URL.revokeObjectURL(address)
      resolve(undefined)
    })
  })
}

/**
 * onSwipe calls step with 1 after a swipe to the left, and with -1 after one to the right.
 * @param {HTMLElement} element
 * @param {(by: number) => void} step
 */
function onSwipe(element, step) {
  /** @type {PointerEvent | undefined} */
  let start
  element.addEventListener('pointerdown', event => { start = event.isPrimary && !isVideo(event.target) ? event : undefined }) // two fingers zoom
  element.addEventListener('pointerup', event => {
    if (!start || visualViewport.scale > 1) return
    const left = start.clientX - event.clientX
    if (Math.abs(left) > Math.max(swipeMin, Math.abs(start.clientY - event.clientY))) step(Math.sign(left))
    start = undefined
  })
  element.addEventListener('touchend', () => element.classList.toggle('fv-zoomed', visualViewport.scale > 1))
}
