import { h } from './dom.js';
import { text } from './format.js';
import { badge, muted } from './widgets.js';

const states = [['applied', 'good'], ['rejected', 'bad'], ['unknown', 'warn']];

export const needsAttention = status => Boolean(status.problem) || status.rejected + status.unknown > 0;

/** Says in one sentence what the running instances did with a configuration. */
export function outcome(status) {
    if (status.problem) return 'The rollout is unknown.';
    const counts = states.filter(([state]) => status[state] > 0).map(([state]) => `${status[state]} ${state}`);
    return counts.length > 0 ? `${counts.join(', ')}.` : 'No running instance reports for this configuration.';
}

export const counts = status => states.filter(([state]) => status[state] > 0).map(([state, tone]) => badge(`${status[state]} ${state}`, tone));

/** Lists the instances that have not applied a configuration. */
export function instances(status) {
    const more = status.rejected + status.unknown - status.instances.length;
    return [
        status.problem && h('p', { class: 'note warn' }, text(status.problem, 1000)),
        status.instances.map(instance => h('p', { class: `note ${instance.state === 'rejected' ? 'bad' : 'warn'}` },
            text(instance.application), ' on ', text(instance.host), ` (${instance.state}): `, text(instance.reason ?? '', 500))),
        more > 0 && h('p', null, muted(`And ${more} more.`)),
    ];
}
