import { h } from './dom.js';
import { count, exact, text } from './format.js';
import { badge, muted, processLabel } from './widgets.js';

const states = [['applied', 'good'], ['rejected', 'bad'], ['unknown', 'warn']];

export const needsAttention = status => Boolean(status.problem) || status.rejected + status.unknown + status.warningCount > 0;

/** Says in one sentence what the running instances did with a configuration. */
export function outcome(status) {
    if (status.problem) return 'The rollout is unknown.';
    if (status.change) return status.change;
    const counts = states.filter(([state]) => status[state] > 0).map(([state]) => `${status[state]} ${state}`);
    if (status.warningCount > 0) counts.push(count(status.warningCount, 'warning'));
    if (status.notChecked.length > 0) counts.push('not checked');
    return counts.length > 0 ? `${counts.join(', ')}.` : 'No running instance reports for this configuration.';
}

export const counts = status => states.filter(([state]) => status[state] > 0).map(([state, tone]) => badge(`${status[state]} ${state}`, tone));

/** Lists what the instances did with a configuration, and their warnings. */
export function instances(status) {
    const more = status.rejected + status.unknown - status.instances.length;

    // If a change did not cause the rejections, they are all among the older ones.
    const listed = status.instances.filter(instance => !status.change || instance.state !== 'rejected');
    return [
        status.problem && h('p', { class: 'note warn' }, text(status.problem, 1000)),
        listed.map(instance => h('p', { class: `note ${instance.state === 'rejected' ? 'bad' : 'warn'}` },
            processLabel(instance), ` (${instance.state}): `, text(instance.reason ?? '', 500))),
        more > 0 && h('p', null, muted(`And ${more} more.`)),
        status.applied > 0 && h('p', null, muted('Applied by '), status.appliedBy.map((instance, i) => [i > 0 && ', ', processLabel(instance)]),
            status.applied > status.appliedBy.length && muted(` and ${status.applied - status.appliedBy.length} more`)),
        status.older?.map(line => h('p', { class: 'note bad' }, text(line, 1000))),
        status.undone && h('p', { class: 'consequence' }, 'The change was undone. To store a value before the code that accepts it, use ',
            h('code', null, 'coordination config set --keep-if-rejected'), '.'),
        status.undoProblem && h('p', { class: 'note bad' }, text(status.undoProblem, 1000)),
        status.rejected > 0 && !status.undone && h('p', { class: 'consequence' }, 'The rejected values are still stored. ',
            !status.change && text(status.effect ?? '', 1000), ' A new instance without a valid fallback file may fail to start.'),
        status.notChecked.length > 0 && h('p', null, muted('Not checked, because an instance has created no options from them: '),
            h('code', null, text(status.notChecked.join(', '), 500))),
        status.warnings.map(warning => h('p', { class: 'note warn' },
            processLabel(warning), warning.others > 0 && ` and ${count(warning.others, 'other')}`, ': ',
            !warning.message.includes(warning.key) && [h('code', null, exact(warning.key)), ' '], text(warning.message, 500))),
        status.warningCount > status.warnings.length && h('p', null, muted(`And ${count(status.warningCount - status.warnings.length, 'more warning')}.`)),
    ];
}
