namespace Coordination.Recipes.Tests;

public sealed class LockOnEmbeddedServerTests() : LockContract(new EmbeddedFixture());
