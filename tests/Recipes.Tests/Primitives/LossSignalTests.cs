using Coordination.Client;
using Microsoft.Extensions.Logging.Abstractions;

namespace Coordination.Recipes.Tests;

public sealed class LossSignalTests
{
    [Theory]
    [InlineData("", false)]
    [InlineData("lose", true)]
    [InlineData("lose detach", true)]
    [InlineData("cancel", true)]
    [InlineData("cancel detach", true)]
    [InlineData("detach", false)]
    [InlineData("detach lose", false)]
    public void The_token_shows_a_loss_before_the_release_whenever_it_is_first_read(string script, bool isCanceled)
    {
        string[] steps = script.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        for (int readAt = 0; readAt <= steps.Length; readAt++)
        {
            using var lost = new CancellationTokenSource();
            var signal = new LossSignal(new SessionInfo(1, TimeSpan.FromSeconds(10), server: null, lost.Token), NullLogger.Instance);
            CancellationToken? token = null;
            foreach ((int index, string step) in steps.Index())
            {
                if (index == readAt)
                    token = signal.Token;
                Action run = step switch { "lose" => lost.Cancel, "cancel" => signal.Cancel, _ => signal.Detach };
                run();
            }

            Assert.Equal(isCanceled, signal.IsCanceled);
            Assert.Equal(isCanceled, (token ?? signal.Token).IsCancellationRequested);
        }
    }
}
