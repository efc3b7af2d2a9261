using System.Runtime.CompilerServices;
using Coordination.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Server.Tests;

internal static class TimeSteps
{
    /// <summary>Advances a clock until a task completes. Use it when the test cannot observe that the server has started a timeout.</summary>
    public static Task AdvanceUntilAsync(
        this FakeTimeProvider time, Task task, TimeSpan step, [CallerArgumentExpression(nameof(task))] string expression = "") => Eventually.HoldsAsync(
        () =>
        {
            time.Advance(step);
            return task.IsCompleted;
        },
        () => $"{expression} did not complete in steps of {step}.");
}
