using Coordination.Protocol;
using Coordination.Simulation.Rules;

namespace Coordination.Simulation.Clients;

/// <content>Sets quotas on top-level subtrees. The limits and usage znodes are created and deleted together, because usage without limits
/// is recounted only by servers that start from a snapshot.</content>
internal sealed partial class SimulatedClient
{
    private void ChangeQuota()
    {
        string subtree = $"/{(char)('a' + _chance.Below(_world.Plan.Workload.Names))}";
        string limits = ModelQuotas.LimitsOf(subtree);
        string usage = ModelQuotas.UsageOf(subtree);
        byte[] text = ModelQuotas.ToText(_chance.Between(2, 30), _chance.Between(50, 2000));
        switch (_chance.Below(10))
        {
            case 0 or 1:
                Write(NewRequest(OpCode.Create, ModelQuotas.Root + subtree));
                break;
            case 2 or 3:
                MultiOperation counted = new(OpCode.Create, usage, "count=0,bytes=0"u8.ToArray(), Acl.Open);
                Write(NewRequest(OpCode.Multi, "/", parts: [new(OpCode.Create, limits, text, Acl.Open), counted]));
                break;
            case 4:
                Write(NewRequest(OpCode.Multi, "/", parts: [new(OpCode.Delete, usage), new(OpCode.Delete, limits)]));
                break;
            case 5:
                Write(NewRequest(OpCode.SetData, limits, text));
                break;
            default:
                Send(NewRequest(OpCode.GetData, usage));
                break;
        }
    }
}
