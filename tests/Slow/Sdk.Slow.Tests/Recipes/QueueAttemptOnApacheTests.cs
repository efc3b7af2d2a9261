namespace Coordination.Recipes.Tests;

public sealed class QueueAttemptOnApacheTests(ApacheFixture apache) : QueueAttemptContract(new ApacheRecipeFixture(apache));
