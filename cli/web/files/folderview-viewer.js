// Shows the pictures of a folder view one by one, over the whole window.

import { drawIcon, fileIcon, loadImage, make } from './folderview-icon.js'
import { visible } from './visible.js'

/** @import { Entry, Source } from './folderview-icon.js' */

const swipeMin = 50 // pixels

/**
 * showViewer shows pictures until the user closes it, and returns the one that was shown last.
 * @param {HTMLElement} parent
 * @param {Entry[]} pictures
 * @param {Entry} first
 * @param {{ words: Record<string, any>, thumbnail?(entry: Entry): Source, picture?(entry: Entry, signal: AbortSignal): Source }} options
 * @param {{ has(entry: Entry): boolean, toggle(entry: Entry): void }} [ticks]
 * @returns {Promise<Entry>}
 */
export function showViewer(parent, pictures, first, { words, thumbnail, picture }, ticks) {
  let at = pictures.indexOf(first)
  let loading = new AbortController()
  const control = (name, onclick) => make('button', { type: 'button', className: 'fv-' + name, 'aria-label': words[name], onclick }, drawIcon(name))
  const previous = control('previous', () => step(-1))
  const next = control('next', () => step(1))
  const caption = make('p', { role: 'status' })
  const note = make('p', { role: 'status', className: 'fv-note' })
  const tick = make('input', { type: 'checkbox', className: 'fv-tick', onchange: () => ticks.toggle(pictures[at]) })
  const stage = make('div', { className: 'fv-stage' })
  const dialog = make('dialog', { className: 'fv-viewer', 'aria-label': words.pictures },
    make('div', { className: 'fv-top' }, caption, ticks && make('label', {}, tick, words.select), control('close', () => dialog.close())),
    stage, note, previous, next)

  /** @param {number} by */
  function step(by) {
    if (!pictures[at + by]) return
    at += by
    draw()
  }

  async function draw() {
    loading.abort()
    const { signal } = loading = new AbortController()
    const entry = pictures[at]
    const name = visible(entry.name)
    caption.replaceChildren(make('bdi', {}, name), ' ', make('span', {}, words.position(at + 1, pictures.length)))
    tick.checked = ticks?.has(entry)
    previous.setAttribute('aria-disabled', at === 0)
    next.setAttribute('aria-disabled', at === pictures.length - 1)
    note.textContent = ''
    stage.replaceChildren(fileIcon(entry))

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
    if (by && !event.altKey) step(by)
  })
  onSwipe(stage, step)
  parent.append(dialog)
  draw()
  dialog.showModal()
  return new Promise(resolve => dialog.addEventListener('close', () => {
    loading.abort()
    dialog.remove()
    resolve(pictures[at])
  }))
}

/**
 * onSwipe calls step with 1 after a swipe to the left, and with -1 after one to the right.
 * @param {HTMLElement} element
 * @param {(by: number) => void} step
 */
function onSwipe(element, step) {
  /** @type {PointerEvent | undefined} */
  let start
  element.addEventListener('pointerdown', event => { start = event.isPrimary ? event : undefined }) // two fingers zoom
  element.addEventListener('pointerup', event => {
    if (!start || visualViewport.scale > 1) return
    const left = start.clientX - event.clientX
    if (Math.abs(left) > Math.max(swipeMin, Math.abs(start.clientY - event.clientY))) step(Math.sign(left))
    start = undefined
  })
  element.addEventListener('touchend', () => element.classList.toggle('fv-zoomed', visualViewport.scale > 1))
}
