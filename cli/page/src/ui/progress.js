// Shows how far a transfer is.

import { h, setText, setTitle } from './dom.js'
import { size, span, t } from './lang.js'
import { newMeter } from './meter.js'

const often = 300 // milliseconds between two changes of the numbers
const stalled = 10_000 // milliseconds without progress after which the speed and the remaining time are no longer shown

/** Returns { element, reset, update }. The element is hidden until the first update. */
export function newProgress (label) {
  const meter = newMeter()
  const bar = h('progress', { max: 1, value: 0, 'aria-label': label })
  const numbers = h('p', { class: 'quiet numbers' })
  const element = h('div', { hidden: true }, bar, numbers)
  let drawn = -Infinity
  let done = 0
  let total = 0
  let stall

  function draw () {
    drawn = performance.now()
    element.hidden = false
    bar.value = total ? done / total : 0
    const speed = meter.speed()
    setText(numbers, [t.ofTotal(size(done), size(total)), speed > 0 && size(speed) + '/s', speed > 0 && t.left(span((total - done) / speed))].filter(Boolean).join(' · '))
    setTitle(t.percent(Math.floor(100 * bar.value)))
  }

  return {
    element,

    /** Measures the speed anew, for example after a pause. */
    reset () {
      meter.reset()
      clearTimeout(stall)
      if (!element.hidden) draw()
    },

    /** Shows that so many bytes of the total are done. */
    update (...now) {
      [done, total] = now
      meter.add(done)
      clearTimeout(stall)
      stall = setTimeout(() => setText(numbers, t.ofTotal(size(done), size(total))), stalled)
      if (element.hidden || performance.now() - drawn > often) draw()
    }
  }
}
