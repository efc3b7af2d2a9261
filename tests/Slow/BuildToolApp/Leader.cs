using Coordination.Recipes;

namespace Coordination.BuildToolApp;

internal sealed class Leader(IConfiguration configuration) : ElectedBackgroundService
{
    protected override Task ExecuteAsync(LeaderTerm term, CancellationToken stoppingToken) =>
        File.WriteAllTextAsync(Path.Combine(configuration["Files"]!, "leader"), "", stoppingToken);
}
