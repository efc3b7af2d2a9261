using System.Reactive;
using System.Reactive.Subjects;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Notifies a client's partitioners when a quota refuses one of its locks, elections or registrations.</summary>
internal sealed class QuotaRefusals
{
    private Subject<Unit> Refusals { get; } = new();

    /// <param name="refused">Several threads can call it at once.</param>
    public IDisposable Subscribe(Action refused) => Refusals.Subscribe(_ => refused());

    public void WriteFailed(Exception failure)
    {
        if (failure is CoordinationException { Code: ErrorCode.QuotaExceeded })
            Refusals.OnNext(default);
    }
}
