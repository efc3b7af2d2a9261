import { h } from './dom.js';
import { count, text } from './format.js';

const context = 3;
const maxCells = 4_000_000;

/** Returns [sign, line] pairs. Where the changed part is too large for a table of common subsequences, it is shown as replaced. */
function compare(before, after) {
    let start = 0;
    let end = 0;
    const shorter = Math.min(before.length, after.length);
    while (start < shorter && before[start] === after[start]) start++;
    while (end < shorter - start && before.at(-1 - end) === after.at(-1 - end)) end++;
    const a = before.slice(start, before.length - end);
    const b = after.slice(start, after.length - end);
    const signed = (sign, lines) => lines.map(line => [sign, line]);
    const middle = (a.length + 1) * (b.length + 1) > maxCells ? signed('-', a).concat(signed('+', b)) : align(a, b);
    return signed(' ', before.slice(0, start)).concat(middle, signed(' ', before.slice(before.length - end)));
}

function align(a, b) {
    const width = b.length + 1;
    const common = new Uint16Array((a.length + 1) * width);
    for (let i = a.length - 1; i >= 0; i--) {
        for (let j = b.length - 1; j >= 0; j--) {
            const at = i * width + j;
            common[at] = a[i] === b[j] ? common[at + width + 1] + 1 : Math.max(common[at + width], common[at + 1]);
        }
    }
    const lines = [];
    for (let i = 0, j = 0; i < a.length || j < b.length;) {
        const isCommon = i < a.length && a[i] === b[j];
        const isRemoved = !isCommon && i < a.length && (j === b.length || common[(i + 1) * width + j] >= common[i * width + j + 1]);
        lines.push(isCommon ? [' ', a[i]] : isRemoved ? ['-', a[i]] : ['+', b[j]]);
        if (isCommon || isRemoved) i++;
        if (!isRemoved) j++;
    }
    return lines;
}

/** Shows the changed lines between two texts with their context. Null means that the znode does not exist. */
export function diff(before, after) {
    // A carriage return gets a marker only where the line endings are mixed or change.
    const separator = [before, after].some(value => /(?<!\r)\n/.test(value ?? '')) ? '\n' : '\r\n';
    const lines = compare(before?.split(separator) ?? [], after?.split(separator) ?? []);
    const view = h('div', { class: 'diff', tabindex: 0, role: 'group', 'aria-label': 'Changes' });
    let hidden = 0;
    const closeGap = () => {
        if (hidden > 0) view.append(h('div', { class: 'gap' }, count(hidden, 'unchanged line')));
        hidden = 0;
    };
    lines.forEach(([sign, line], i) => {
        if (lines.slice(Math.max(0, i - context), i + context + 1).every(([near]) => near === ' ')) {
            hidden++;
            return;
        }
        closeGap();
        view.append(h({ '+': 'ins', '-': 'del', ' ': 'div' }[sign], { 'data-sign': sign }, text(line, Infinity)));
    });
    closeGap();
    return view;
}
