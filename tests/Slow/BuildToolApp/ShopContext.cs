using Microsoft.EntityFrameworkCore;

namespace Coordination.BuildToolApp;

public sealed class ShopContext(DbContextOptions<ShopContext> options) : DbContext(options);
